package integration

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// The slow tests share a ClickHouse engine, which ends only with this program. One goroutine waits for that end, and
	// another reads the engine's errors.
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("andon/internal/lib/clickhouse/clickhousetest.StartServer.func1"),
		goleak.IgnoreAnyFunction("os/exec.(*Cmd).writerDescriptor.func1"))
}
