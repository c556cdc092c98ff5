package autonomy

import (
	"encoding/binary"
	"hash/crc32"
	"testing"
)

// FuzzApplyUpdate checks that no message of another gateway takes back what this gateway has counted itself.
func FuzzApplyUpdate(f *testing.F) {
	remote := &Session{steps: 9, toolCalls: 4, spend: 2}
	f.Add(remote.EncodeUpdate([]uint64{7, 8}, 0, Use{1, 1, 0.5}, 0), remote.EncodeUpdate([]uint64{7}, 8, Use{-50, -50, -50}, 0))
	recent := new(Recent)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var table Table
		own := Use{Steps: 2, ToolCalls: 1, Spend: 0.5}
		here := table.Find(7, 0)
		here.Add(own)
		table.ApplyUpdate(first, recent, hour)
		table.ApplyUpdate(second, recent, hour)
		table.ApplySnapshot([][]byte{first, second}, recent, hour)
		const rounding = 0.01 // Amounts of up to maxUse are added and subtracted.
		if here.steps < own.Steps || here.toolCalls < own.ToolCalls || !(here.spend >= own.Spend-rounding) || here.began > 0 {
			t.Errorf("the session has used %+v here, but is now %+v", own, here)
		}
	})
}

// FuzzRestore checks that a file with a correct checksum is either refused, or can be stored and read again.
func FuzzRestore(f *testing.F) {
	var stored Table
	stored.Put(2, stored.Find(1, 0), 0).Add(Use{Steps: 7, ToolCalls: 3, Spend: 0.25})
	file := stored.Encode(42, hour, hour)
	f.Add(file[:len(file)-crc32.Size])
	f.Fuzz(func(t *testing.T, data []byte) {
		var first, second Table
		seed, err := first.Restore(binary.LittleEndian.AppendUint32(data[:len(data):len(data)], crc32.ChecksumIEEE(data)), 0, hour)
		if err != nil {
			return
		}
		again, err := second.Restore(first.Encode(seed, 0, hour), 0, hour)
		if err != nil || again != seed || second.Len() != first.Len() {
			t.Errorf("%d IDs under seed %d became %d under seed %d: %v", first.Len(), seed, second.Len(), again, err)
		}
	})
}
