package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func TestDescribeProcessorTime_CountsEachSecondOnce(t *testing.T) {
	t.Parallel()
	compiled := []action{
		{Mode: "build", Package: "andon/order", CmdUser: 90 * time.Second, CmdSys: 10 * time.Second},
		{Mode: "build", Package: "fmt"},
	}
	tested := []action{
		{Mode: "build", Package: "andon/order.test", Objdir: "/work/b1/", CmdUser: 5 * time.Second},
		{Mode: "link", Package: "andon/order.test", Objdir: "/work/b1/", CmdUser: 8 * time.Second},
		{Mode: "link", Package: "andon/ledger.test", Objdir: "/work/b2/", CmdSys: 2 * time.Second},
		{Mode: "link", Package: "andon/cached.test", Objdir: "/work/b3/"},
	}
	programs := map[string]time.Duration{
		filepath.Clean("/work/b1"): 12 * time.Second,
		filepath.Clean("/work/b2"): 30 * time.Second,
		filepath.Clean("/go/tool"): 50 * time.Second, // The linker is a child of go test too.
	}
	const want = `cpu      160.0 s: 105.0 s to compile, 10.0 s to link, 45.0 s for the tests and the go command
slowest    30 s of cpu in ledger
slowest    12 s of cpu in order
`
	if got := describeProcessorTime(compiled, tested, time.Minute, programs); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestRecordChildren_FindsOnlyTheChildrenOfItsProcess(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has /proc")
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for parent, want := range map[int]bool{os.Getppid(): true, os.Getpid(): false} {
		used := map[string]time.Duration{}
		recordChildren(parent, used)
		if _, found := used[filepath.Dir(program)]; found != want {
			t.Errorf("the children of process %d are %v, and this program is %s", parent, used, program)
		}
	}
}
