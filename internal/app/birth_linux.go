package app

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// birth returns when a file was created, or "" if its file system does not say.
func birth(name string) string {
	var st unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &st); err != nil || st.Mask&unix.STATX_BTIME == 0 {
		return ""
	}
	return fmt.Sprintf("%d.%09d", st.Btime.Sec, st.Btime.Nsec)
}
