//go:build !purego

package scan

import "golang.org/x/sys/cpu"

// hasVectors reports whether classifyBlock may be called.
var hasVectors = cpu.X86.HasAVX2

// classifyBlock sets c to the classes of the bytes in a block.
//
//go:noescape
func classifyBlock(block *[blockSize]byte, c *blockClasses)
