//go:build slow

package app

import (
	"os/exec"
	"runtime"
	"strings"
)

// runAsReader runs an example of the manual. andon status gets a pseudo-terminal, because it fits its output to the
// screen only there, and the manual shows what a person sees.
func (s *readerShell) runAsReader(command string) string {
	s.t.Helper()
	if !strings.HasPrefix(command, "andon status") {
		return s.run(command)
	}
	_, err := exec.LookPath("script")
	if err != nil {
		s.t.Fatal("This example needs a terminal. Install the program script, which Debian has in the package bsdutils.")
	}
	quoted := "'" + strings.ReplaceAll(command, "'", `'\''`) + "'"
	arguments := "-qec " + quoted + " /dev/null"
	if runtime.GOOS != "linux" {
		arguments = "-q /dev/null sh -c " + quoted
	}
	output := s.run("TERM=xterm NO_COLOR=1 script " + arguments)
	output = strings.ReplaceAll(output, "^D\b\b", "") // A BSD terminal echoes the end of its input.
	return strings.ReplaceAll(output, "\r\n", "\n")
}
