//go:build !amd64 || purego

package scan

var hasVectors = false

func classifyBlock(*[blockSize]byte, *blockClasses) {
	panic("scan: classifyBlock needs vector instructions")
}
