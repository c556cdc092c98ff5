package memlimit

import (
	"testing"
	"testing/fstest"
)

func TestReadCgroupLimit(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, memberships string
		files             map[string]string
		want              int64
	}{
		{"no cgroups", "", nil, unlimited},
		{"no limit", "0::/\n", map[string]string{"memory.max": "max\n"}, unlimited},
		{"container", "0::/\n", map[string]string{"memory.max": "1000\n"}, 1000},
		{"service", "0::/slice/andon\n", map[string]string{"slice/andon/memory.max": "1000\n", "slice/memory.max": "2000\n"}, 1000},
		{"stricter parent", "0::/slice/andon\n", map[string]string{"slice/andon/memory.max": "max\n", "slice/memory.max": "2000\n"}, 2000},
		{"version 1", "3:cpu:/other\n2:memory:/andon\n0::/\n",
			map[string]string{"memory/andon/memory.limit_in_bytes": "1000\n", "memory/other/memory.limit_in_bytes": "10\n"}, 1000},
		{"container with the host's path", "2:memory:/docker/abc\n", map[string]string{"memory/memory.limit_in_bytes": "1000\n"}, 1000},
		{"malformed", "nonsense\n0::../..\n", map[string]string{"memory.max": "-1"}, unlimited},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(test.memberships)}}
		for name, text := range test.files {
			root["sys/fs/cgroup/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := readCgroupLimit(root); got != test.want {
			t.Errorf("%s: the limit is %d, want %d", test.name, got, test.want)
		}
	}
}
