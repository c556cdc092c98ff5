//go:build linux || darwin

package durable

import "syscall"

// Free returns how many bytes can still be written on the file system that holds path. known
// is false if that cannot be determined.
func Free(path string) (bytes uint64, known bool) {
	var s syscall.Statfs_t
	if path == "" || syscall.Statfs(path, &s) != nil {
		return 0, false
	}
	return uint64(s.Bavail) * uint64(s.Bsize), true
}
