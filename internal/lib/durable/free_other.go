//go:build !linux && !darwin

package durable

// Free returns how many bytes can still be written on the file system that holds a path. known
// is always false on this system, which has no call for it.
func Free(string) (bytes uint64, known bool) { return 0, false }
