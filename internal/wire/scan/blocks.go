package scan

import (
	"encoding/binary"
	"math/bits"
)

// Source code in a string has an escape every few bytes. A loop that stops at each one spends its time on
// mispredicted branches, so long strings are read in blocks, with one bit for each byte that needs attention.
const blockSize = 64

// shortEscapes has the meaning of each character that can follow a backslash, other than u.
var shortEscapes = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// markWord returns one bit for each quote, backslash or control character among the eight bytes of x.
func markWord(x uint64) uint64 {
	low := x &^ highs
	// The first sum has its high bit clear for a quote or a control character, and the second one for a backslash.
	marks := ^(((low^ones*0x02)+ones*0x5f)&((low^ones*'\\')+ones*0x7f) | x) & highs
	return marks * 0x0002040810204081 >> 56
}

// markBlock returns one bit for each quote, backslash or control character in a block, and the bitwise or of its words.
func markBlock(b *[blockSize + 8]byte) (marks, all uint64) {
	le := binary.LittleEndian
	x0, x1, x2, x3 := le.Uint64(b[0:]), le.Uint64(b[8:]), le.Uint64(b[16:]), le.Uint64(b[24:])
	marks, all = markWord(x0)|markWord(x1)<<8|markWord(x2)<<16|markWord(x3)<<24, x0|x1|x2|x3
	x0, x1, x2, x3 = le.Uint64(b[32:]), le.Uint64(b[40:]), le.Uint64(b[48:]), le.Uint64(b[56:])
	return marks | markWord(x0)<<32 | markWord(x1)<<40 | markWord(x2)<<48 | markWord(x3)<<56, all | x0 | x1 | x2 | x3
}

// skipBlocks skips text and short escapes in a string from the offset j on. It returns the offset of the first byte
// that is something else, or of the last bytes of b. It also returns whether it has seen an escape, and the bitwise or
// of the words that it has read, which may go beyond that offset.
func skipBlocks(b []byte, j int) (next int, escaped bool, all uint64) {
	for len(b)-j >= blockSize+8 {
		block := (*[blockSize + 8]byte)(b[j:])
		marks, words := markBlock(block)
		all |= words
		size := blockSize
		for marks != 0 {
			k := bits.TrailingZeros64(marks) % blockSize
			if block[k] != '\\' || shortEscapes[block[k+1]] == 0 {
				return j + k, escaped, all
			}
			marks &^= 3 << k
			escaped, size = true, max(size, k+2)
		}
		j += size
	}
	return j, escaped, all
}

// unescapeBlocks decodes the beginning of b, which is the inside of an accepted string, up to its first \u escape or
// its last bytes. dst needs room for all of b. It returns how many bytes it has written and read.
func unescapeBlocks(dst, b []byte) (written, read int) {
	const step = 16 // bytes that are copied at once, whether or not all of them are needed
	for len(b)-read >= blockSize+step {
		block, from := (*[blockSize + step]byte)(b[read:]), 0
		marks, _ := markBlock((*[blockSize + 8]byte)(block[:]))
		for {
			k := bits.TrailingZeros64(marks)
			for ; from < k; from += step {
				*(*[step]byte)(dst[written+from:]) = *(*[step]byte)(block[from:])
			}
			if marks == 0 {
				break
			}
			c := shortEscapes[block[k+1]]
			if c == 0 {
				return written + k, read + k
			}
			dst[written+k] = c
			marks &^= 3 << k
			written, from = written-1, k+2
			if from > blockSize {
				written, read = written+1, read+1
			}
		}
		written, read = written+blockSize, read+blockSize
	}
	return written, read
}
