package order

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
)

func FuzzOpenUsage(f *testing.F) {
	full := Usage{Gateway: "gw-1", Boot: "r-1", To: "gw-2", Ask: true, All: true, Round: 1 << 40, Prev: 7, Part: 1, Parts: 2, Buckets: []UsageBucket{
		{Hash: [16]byte{1, 2}, N: 5, Window: 1e9, Values: []uint64{1, 1 << 63}, Seen: true}, {N: 1}}}
	f.Add(full.Append(nil))
	f.Add((&Usage{}).Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		u, err := OpenUsage(data)
		if err != nil {
			return
		}
		again, err := OpenUsage(u.Append(nil))
		if err != nil || !reflect.DeepEqual(u, again) {
			t.Fatalf("%+v became %+v: %v", u, again, err)
		}
	})
}

func TestUsageThatIsCutShortIsRefused(t *testing.T) {
	data := (&Usage{Gateway: "gw-1", Boot: "r-1", Parts: 1, Buckets: []UsageBucket{{N: 5, Window: 1e9, Values: []uint64{9}}}}).Append(nil)
	for n := range data {
		if _, err := OpenUsage(data[:n]); err == nil {
			t.Errorf("%d bytes of %d are taken for a message", n, len(data))
		}
	}
	if _, err := OpenUsage(append(bytes.Clone(data), 0)); err == nil {
		t.Error("a byte too many is taken")
	}
}

func TestUsage_Encoding(t *testing.T) {
	t.Parallel()
	none := []UsageBucket{}
	for name, c := range map[string]struct {
		usage Usage
		want  error
	}{
		"a question":       {Usage{Ask: true, Buckets: none}, nil},
		"all counts":       {Usage{All: true, Buckets: none}, nil},
		"both flags":       {Usage{Ask: true, All: true, Buckets: none}, nil},
		"the last part":    {Usage{Part: 1 << 20, Buckets: none}, nil},
		"a later part":     {Usage{Part: 1<<20 + 1}, errUsage},
		"the most buckets": {Usage{Buckets: make([]UsageBucket, maxUsageBuckets)}, nil},
		"more buckets":     {Usage{Buckets: make([]UsageBucket, maxUsageBuckets+1)}, errUsage},
		"values":           {Usage{Buckets: []UsageBucket{{Seen: true}, {N: 2, Values: []uint64{1, 2}}}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := OpenUsage(c.usage.Append(nil))
			expectErrorIs(t, err, c.want)
			if err == nil {
				expectEqual(t, "usage", got, c.usage)
			}
		})
	}

	valid := (&Usage{}).Append(nil)
	for name, data := range map[string][]byte{
		"another version": slices.Concat([]byte{usageVersion + 1}, valid[1:]),
		"an unknown flag": slices.Concat([]byte{usageVersion, 4}, valid[2:]),
		"excess data":     slices.Concat(valid, []byte{0}),
	} {
		_, err := OpenUsage(data)
		expectEqual(t, name, err, errUsage)
	}
}
