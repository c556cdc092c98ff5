package paged

import (
	"bytes"
	"maps"
	"testing"

	"andon/internal/lib/paged/rowfile"
)

// Each row is read as it was last written, however the rows are merged into blocks.
func FuzzRowBlocks(f *testing.F) {
	f.Add([]byte("b,a,long key,d"), []byte("c,a,,e"), uint8(200))
	f.Fuzz(func(t *testing.T, firstKeys, secondKeys []byte, size uint8) {
		file, err := rowfile.Create("")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		want := map[string][]byte{}
		for round, keys := range [][]byte{firstKeys, secondKeys} {
			rows := map[string][]byte{}
			for key := range bytes.SplitSeq(keys[:min(len(keys), 100)], []byte(",")) {
				rows["r"+string(key)] = bytes.Repeat(append([]byte{byte(round)}, key...), 1+3*int(size))
			}
			if err := file.Write("label", []byte("snapshot"), rows); err != nil {
				t.Fatal(err)
			}
			maps.Copy(want, rows)
			for key := range want {
				for _, asked := range []string{key, key + "\x00"} {
					if got, err := file.Read(asked); err != nil || !bytes.Equal(got, want[asked]) {
						t.Fatalf("the row %q has %d bytes instead of %d: %v", asked, len(got), len(want[asked]), err)
					}
				}
			}
		}
	})
}
