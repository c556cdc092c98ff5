//go:build unix

package keyfile

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

// CheckPrivate returns an error if other users can read or change a file with a secret. It accepts:
//
//   - a file that only its owner can use;
//   - a file that a group of this process can use as well, as on a Kubernetes volume with fsGroup. If the file belongs
//     to this process's user, who does not need the group, CheckPrivate removes the group's access. Outside such a
//     volume, it also logs a warning;
//   - a mounted Secret that not everyone can write, because only the containers that mount it can see it.
func CheckPrivate(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	mode, stat := info.Mode().Perm(), info.Sys().(*syscall.Stat_t)
	groups, _ := os.Getgroups() // Without the list, only the primary group counts.
	switch {
	case mode&0o077 == 0:
		return nil
	case mode&0o002 == 0 && (isInSecretVolume(path) || isSecretMount(path)):
		return nil
	case mode&0o007 == 0 && slices.Contains(append(groups, os.Getegid()), int(stat.Gid)):
		if int(stat.Uid) == os.Geteuid() && info.Mode().IsRegular() {
			_ = os.Chmod(path, mode&0o700) // This fails on a read-only volume, where the file is acceptable as it is.
		}
		if !isInGroupVolume(path, mode, stat.Gid) {
			warnOnce(path, mode)
		}
		return nil
	}
	return fmt.Errorf("the secret file %s has mode %04o, so other users can read it or change it. Replace the secret if they may have "+
		"read it, and run: chmod 600 %s", path, mode, path)
}

// warned has the paths that warnOnce has logged.
var warned sync.Map

func warnOnce(path string, mode os.FileMode) {
	if _, again := warned.LoadOrStore(path, true); !again {
		cmp.Or(Log.Load(), slog.Default()).Warn("a file with a secret was open to its group, so Andon tries to set mode 0600; "+
			"replace the secret if other members of the group may have read it", "file", path, "mode", fmt.Sprintf("%04o", mode))
	}
}

// isInGroupVolume reports whether a file looks as fsGroup leaves it: the group can read and write it, and its folder
// belongs to that group and has the setgid bit.
func isInGroupVolume(path string, mode os.FileMode, group uint32) bool {
	folder, err := os.Stat(filepath.Dir(path))
	return err == nil && mode&0o060 == 0o060 && folder.Mode()&os.ModeSetgid != 0 && folder.Sys().(*syscall.Stat_t).Gid == group
}

// isInSecretVolume reports whether a path leads into a volume that the kubelet fills. There, the symbolic link ..data
// names the folder with the current version of the files.
func isInSecretVolume(path string) bool {
	target, err := filepath.Abs(path)
	if err == nil {
		target, err = filepath.EvalSymlinks(target)
	}
	for dir := filepath.Dir(target); err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if current, err := filepath.EvalSymlinks(filepath.Join(filepath.Dir(dir), "..data")); err == nil && current == dir {
			return true
		}
	}
	return false
}
