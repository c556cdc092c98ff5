//go:build !unix

package socket

// The sockets of this system cannot be used without blocking, so the functions are never called.
const nonblocking = false

func readNow(uintptr, []byte) (int, error) { return 0, wouldBlock{} }
func writeNow(uintptr, []byte) int         { return 0 }
func silent(uintptr) bool                  { return false }
