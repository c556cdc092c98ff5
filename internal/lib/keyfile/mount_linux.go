package keyfile

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// isSecretMount reports whether a file is mounted by itself from a read-only tmpfs, as a Secret with subPath is.
func isSecretMount(path string) bool {
	var mount unix.Statfs_t
	var file, folder unix.Stat_t
	target, err := filepath.EvalSymlinks(path)
	if err != nil || errors.Join(unix.Statfs(target, &mount), unix.Stat(target, &file), unix.Stat(filepath.Dir(target), &folder)) != nil {
		return false
	}
	return mount.Type == unix.TMPFS_MAGIC && mount.Flags&unix.ST_RDONLY != 0 && file.Dev != folder.Dev
}
