package access

import "cmp"

// detectDesktop reports whether the user is logged in over SSH, and whether this machine can show a browser.
func detectDesktop(getenv func(string) string, system string) (remote, display bool) {
	remote = cmp.Or(getenv("SSH_CONNECTION"), getenv("SSH_CLIENT"), getenv("SSH_TTY")) != ""
	display = system == "darwin" || system == "windows" || cmp.Or(getenv("DISPLAY"), getenv("WAYLAND_DISPLAY")) != ""
	return remote, display
}
