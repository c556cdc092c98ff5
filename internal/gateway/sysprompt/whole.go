package sysprompt

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"sync"

	"github.com/cespare/xxhash/v2"

	"andon/internal/wire"
	"andon/order"
)

// wholeHasher computes the hash of a system prompt for a request's record. An HMAC would be too slow for the request
// path, so it encrypts a fast hash. Without the key, nobody can test a guessed prompt against the result.
type wholeHasher struct {
	seed   uint64
	cipher cipher.Block
}

var blocks = sync.Pool{New: func() any { return new([aes.BlockSize]byte) }}

func newWholeHasher(key []byte) wholeHasher {
	derived := deriveKey(key, "whole prompts")
	block, _ := aes.NewCipher(derived[:16]) // The size is valid.
	return wholeHasher{seed: binary.BigEndian.Uint64(derived[16:]), cipher: block}
}

func (h wholeHasher) hashRegions(body []byte, regions []wire.Region) order.PromptHash {
	if len(regions) == 0 {
		return order.NoPrompt
	}
	var digest xxhash.Digest
	digest.ResetWithSeed(h.seed)
	for _, at := range regions {
		if 0 <= at.Start && at.Start < at.End && at.End <= len(body) {
			digest.Write(body[at.Start:at.End])
		}
	}
	block := blocks.Get().(*[aes.BlockSize]byte)
	defer blocks.Put(block)
	clear(block[:])
	binary.BigEndian.PutUint64(block[:], digest.Sum64())
	h.cipher.Encrypt(block[:], block[:])
	return max(order.PromptHash(binary.BigEndian.Uint64(block[:])), order.NoPrompt+1)
}

// hashUser puts the end user that a request names into one of 255 groups. It returns 0 if the request names none.
func (h wholeHasher) hashUser(users []string) uint8 {
	if len(users) == 0 {
		return 0
	}
	var digest xxhash.Digest
	digest.ResetWithSeed(h.seed)
	digest.WriteString(users[0])
	return uint8(1 + digest.Sum64()%255)
}
