//go:build unix

package pgtest

import (
	"os"
	"os/exec"
	"syscall"
)

// prepareCommand makes a command run in dir and survive Ctrl-C. PostgreSQL refuses to run as root, so root gives
// the command and the folder to the user nobody.
func prepareCommand(cmd *exec.Cmd, dir string) error {
	const nobody = 65534
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	if os.Geteuid() != 0 {
		return nil
	}
	cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	return os.Chown(dir, nobody, nobody)
}
