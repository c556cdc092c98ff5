package integration

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// sendRequests sends some requests in a row for each of a number of users.
func sendRequests(t *testing.T, in *apptest.Installation, org string, users, each int) {
	t.Helper()
	key := in.CreateKey(org)
	for i := range users * each {
		body := fmt.Sprintf(`{"model":"sim-large","user":"u-%d","max_tokens":1,"messages":[{"role":"user","content":"hi"}]}`, i/each)
		response, err := in.SendRequest(t.Context(), key, "/v1/chat/completions", body)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
	time.Sleep(time.Second)
}

// startWithFiles starts a gateway that has globex's 20 requests only in its files.
func startWithFiles(t *testing.T) *apptest.Installation {
	in := apptest.Start(t, apptest.Options{Config: apptest.DefaultConfig + "  record: {requests: 1024}\n"})
	sendRequests(t, in, "globex", 1, 20)
	sendRequests(t, in, "acme", 1, 1200)
	return in
}

func listRequests(t *testing.T, in *apptest.Installation, org string) api.RequestList {
	t.Helper()
	list, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.ListRequests).With("org", org))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func expectOutput(t *testing.T, in *apptest.Installation, command string, wantCode int, texts ...string) {
	t.Helper()
	output, code := in.RunCommand(strings.Fields(command)...)
	for _, text := range texts {
		if code != wantCode || !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
			t.Errorf("%s: want exit code %d and %q, got %d:\n%s", command, wantCode, text, code, output)
		}
	}
}

func TestSearch_ReadsTheFiles(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startWithFiles(t)
		list := listRequests(t, in, "globex")
		if list.Total != 20 || len(list.Missing) > 0 || list.OlderDeleted {
			t.Fatalf("%+v", list)
		}
		expectOutput(t, in, "explain "+list.Requests[0].ID, 0, "globex")
		expectOutput(t, in, "requests list --since 1h --budget 0s", 0, "has older records", "--budget 30s")
		expectOutput(t, in, "requests list --budget 0s", 0, "The search got back to")
		expectOutput(t, in, "requests list --budget 5m", 2, "from 0s to 30s")
		bubble.Hosts(t).Cut("gateway-1", apptest.ControlHost)
		expectOutput(t, in, "requests list --budget 6s", 0, "2s of at most 6s", "did not respond within 7s")
		bubble.Hosts(t).Heal("gateway-1", apptest.ControlHost)
	})
}

func TestExport_OutlastsTheTimeouts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startWithFiles(t)
		bubble.Hosts(t).Delay("gateway-1", apptest.ControlHost, 850*time.Millisecond)
		name := filepath.Join(t.TempDir(), "globex.jsonl")
		expectOutput(t, in, "requests export --org globex "+name, 0, "Found 20 requests in the records up to", "Exported 20 requests")
		if data, _ := os.ReadFile(name); strings.Count(string(data), "\n") != 20 {
			t.Errorf("the file has:\n%s", data)
		}

		began := time.Now()
		withoutProgress := ops.Call(ops.ListRequests).With("org", "initech").With("format", "jsonl")
		response, err := withoutProgress.Message.Open(t.Context(), in.Operator)
		if err != nil || time.Since(began) > 5*time.Second {
			t.Fatalf("the header came after %s: %v", time.Since(began), err)
		}
		defer response.Body.Close()
		data, err := io.ReadAll(response.Body)
		if err != nil || len(data) > 0 || time.Since(began) < time.Minute {
			t.Errorf("after %s, an older client has %q: %v", time.Since(began), data, err)
		}
	})
}

func TestSearch_CountsACallerOfTwoGatewaysOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Gateways: 2})
		sendRequests(t, in, "acme", 1300, 2)
		list := listRequests(t, in, "acme")
		if list.CallerCount != 1300 || list.CallerCountEstimated {
			t.Errorf("%d callers, estimated: %t", list.CallerCount, list.CallerCountEstimated)
		}
	})
}

func TestExport_HasNoGapBeforeAGatewayJoined(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		time.Sleep(2 * time.Minute)
		in.AddGateway()
		time.Sleep(5 * time.Second)
		sendRequests(t, in, "acme", 1, 2)
		command := "requests export " + filepath.Join(t.TempDir(), "requests")
		expectOutput(t, in, command+"-minute.jsonl --since 1m", 0, "Exported 2 requests")
		expectOutput(t, in, command+"-hour.jsonl --since 1h", 1, "gateway gateway-1 before")
	})
}
