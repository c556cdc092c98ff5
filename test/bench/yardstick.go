package main

import (
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"time"
)

// Yardsticks stand in for a peer where no other program does what a row measures.
const (
	memoryRead = "a memory read"
	tableWalk  = "a table look-up per byte"
	diskSync   = "a sync of 4 KiB"
)

// cycle returns n indexes that lead through all of them in random order (Sattolo's algorithm).
func cycle(n int) []uint32 {
	next := make([]uint32, n)
	for i := range next {
		next[i] = uint32(i)
	}
	r := rand.New(rand.NewPCG(1, 2))
	for i := n - 1; i > 0; i-- {
		j := r.IntN(i)
		next[i], next[j] = next[j], next[i]
	}
	return next
}

// lineWords is the number of uint32 in a cache line.
const lineWords = 16

// chain is 64 MB in which the first word of each cache line holds the index of the next one.
var chain = sync.OnceValue(func() []uint32 {
	words := make([]uint32, 64<<20/4)
	for line, next := range cycle(len(words) / lineWords) {
		words[line*lineWords] = next * lineWords
	}
	return words
})

// readMemory returns the nanoseconds of a read at a random place of 64 MB, whose address depends on
// the read before: the median over batches.
func readMemory() float64 {
	const batch = 20_000
	words, at := chain(), uint32(0)
	took := make([]float64, 51)
	for i := range took {
		from := time.Now()
		for range batch {
			at = words[at]
		}
		took[i] = float64(time.Since(from)) / batch
	}
	runtime.KeepAlive(at) // else the compiler may drop the loop
	return median(took)
}

// walkTable returns the bytes a second of an automaton that does nothing but look up its next state
// for each byte, in a table that fits the first-level cache: the median over passes.
func walkTable() float64 {
	const states = 64
	r := rand.New(rand.NewPCG(1, 2))
	var next [256][states]uint8 // by byte first, so that only the look-up itself waits for the state
	for c := range next {
		for s := range next[c] {
			next[c][s] = uint8(r.IntN(states))
		}
	}
	text := make([]byte, 1<<20)
	for i := range text {
		text[i] = byte(r.IntN(256))
	}
	speeds, state := make([]float64, 31), uint(0)
	for i := range speeds {
		from := time.Now()
		for _, c := range text {
			state = uint(next[c][state])
		}
		speeds[i] = float64(len(text)) / time.Since(from).Seconds()
	}
	runtime.KeepAlive(state)
	return median(speeds)
}

// syncPage writes 4 KiB over the start of a file, syncs it, and returns how long that took.
func syncPage(f *os.File) (time.Duration, error) {
	var page [4096]byte
	from := time.Now()
	if _, err := f.WriteAt(page[:], 0); err != nil {
		return 0, err
	}
	err := f.Sync()
	return time.Since(from), err
}

// around returns the mean of a yardstick just before and just after f. A comparison of two builds
// needs none.
func (b *bench) around(yardstick func() float64, f func() error) (float64, error) {
	if b.against != "" {
		return 0, f()
	}
	before := yardstick()
	err := f()
	return (before + yardstick()) / 2, err
}
