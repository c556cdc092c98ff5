package bubble

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/internal/lib/durable"
)

func TestRun_TimePassesWhileARequestWaits(t *testing.T) {
	Run(t, func(t *testing.T) {
		server := NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Hour) }))
		defer server.Close()
		response, err := Client(t).Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if passed := time.Since(start); passed != time.Hour+time.Millisecond {
			t.Errorf("%s have passed, want an hour and a millisecond", passed)
		}
	})
	if !Network(t).IsSystem() {
		t.Error("the network in memory has outlived its bubble")
	}
}

func TestRun_DurableFilesHaveVirtualTimes(t *testing.T) {
	Run(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), "file")
		if err := durable.WriteFile(name, []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if !info.ModTime().Equal(start) {
			t.Errorf("the file has the time %s, want %s", info.ModTime(), start)
		}
	})
}

func TestRun_EndsAResponseThatTheTestLeavesOpen(t *testing.T) {
	Run(t, func(t *testing.T) { // It would panic if the client's goroutines were left.
		server := NewServer(t, http.NotFoundHandler())
		defer server.Close()
		if _, err := Client(t).Get(server.URL); err != nil {
			t.Fatal(err)
		}
	})
}

func TestRun_ReportsASkip(t *testing.T) {
	t.Run("skipped", func(t *testing.T) {
		Run(t, func(t *testing.T) { t.Skip("it tests that a skip in a bubble is reported") })
		t.Error("the test went on after its bubble was skipped")
	})
}
