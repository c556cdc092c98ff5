package scan

import "math/bits"

// blockClasses has one bit for each byte of a block, the lowest for the first.
type blockClasses struct {
	backslashes uint64
	specials    uint64 // quotes and control characters
	escapable   uint64 // the characters of shortEscapes, except for the rare b
	nonASCII    uint64
}

// skipVectors is skipBlocks for processors that can classify a whole block at once. It has no branch for each escape.
// Unlike skipBlocks, it also stops at \b.
func skipVectors(b []byte, j int) (next int, escaped bool, all uint64) {
	var c blockClasses
	var backslashes, nonASCII uint64
	var carry uint64 // 1 if the last block ended in the middle of an escape
	for len(b)-j >= blockSize {
		classifyBlock((*[blockSize]byte)(b[j:]), &c)
		var seconds uint64
		seconds, carry = findEscaped(c.backslashes, carry)
		nonASCII |= c.nonASCII
		stops := c.specials&^seconds | seconds&^c.escapable
		if stops != 0 {
			k := bits.TrailingZeros64(stops) % blockSize
			backslashes |= c.backslashes & (1<<k - 1)
			carry = seconds >> k & 1
			j += k
			break
		}
		backslashes |= c.backslashes
		j += blockSize
	}
	if nonASCII != 0 {
		all = highs
	}
	return j - int(carry), backslashes != 0, all // The caller reads an unfinished escape from its backslash.
}

// findEscaped returns one bit for each byte of a block that is the second of an escape. carry is 1 if the block's first
// byte is one, and nextCarry says the same about the next block.
//
// In a run of backslashes, every other one begins an escape. The subtraction borrows through each run, and so marks
// its odd or its even positions, depending on where the run begins. The method is that of simdjson.
func findEscaped(backslashes, carry uint64) (seconds, nextCarry uint64) {
	const odd = 0xAAAAAAAAAAAAAAAA
	candidates := backslashes &^ carry
	firstsAndEnds := ((candidates<<1 | odd) - candidates) ^ odd
	return firstsAndEnds ^ (backslashes | carry), (firstsAndEnds & backslashes) >> 63
}
