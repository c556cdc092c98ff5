//go:build slow

package integration

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/clickhouse/clickhousetest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/order"
)

// deliveryTime is long enough for all records to reach ClickHouse, and for the cutoffs to pass them.
const deliveryTime = 20 * time.Second

// storedInstallation has two gateways and the real engine. Its virtual clock stands still while the engine works.
type storedInstallation struct {
	*apptest.Installation
	t       *testing.T
	config  string
	engine  string                 // the real address of ClickHouse
	hangsOn atomic.Pointer[string] // Statements with this text get no response.
}

// runWithStore runs a test in a bubble that reaches an empty database through the host clickhouse.
func runWithStore(t *testing.T, test func(*testing.T, *storedInstallation)) {
	t.Parallel()
	address, err := url.Parse(clickhousetest.New(t).URL)
	if err != nil {
		t.Fatal(err)
	}
	bubble.Run(t, func(t *testing.T) {
		in := &storedInstallation{t: t, engine: address.Host}
		listener, err := bubble.Hosts(t).Host("clickhouse").Listen(t.Context(), ":8123")
		in.failOnError(err)
		server := &http.Server{Handler: http.HandlerFunc(in.forwardStatement)}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		address.Host = "clickhouse:8123"
		in.config = strings.Replace(apptest.DefaultConfig, "sim-large,", "sim-large, price: {input_per_m: 3, output_per_m: 15},", 1)
		in.config += "control: {requests: {store: '" + address.String() + "'}}\n"
		in.Installation = apptest.Start(t, apptest.Options{Gateways: 2, Config: in.config})
		time.Sleep(deliveryTime)
		test(t, in)
	})
}

// forwardStatement uses a new connection each time, because an idle real connection would stop the clock.
func (in *storedInstallation) forwardStatement(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	text := in.hangsOn.Load()
	if text != nil && strings.Contains(r.URL.RawQuery+string(body), *text) {
		<-r.Context().Done()
		return
	}
	request, _ := http.NewRequestWithContext(context.Background(), r.Method, "http://"+in.engine+r.RequestURI, bytes.NewReader(body))
	request.Header = r.Header
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	body, err = io.ReadAll(response.Body)
	response.Body.Close()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	w.Write(body)
}

func (in *storedInstallation) failOnError(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}

// fetch returns the API's response to the first administrator.
func fetch[T any](in *storedInstallation, request ops.Request[T]) T {
	in.t.Helper()
	v, err := ops.Do(in.t.Context(), in.Operator, request)
	in.failOnError(err)
	return v
}

// sendStep sends one request of the agent session run-1.
func (in *storedInstallation) sendStep(key string) {
	const body = `{"model":"sim-large","max_tokens":1,"messages":[{"role":"user","content":"hi"}]}`
	request, err := http.NewRequestWithContext(in.t.Context(), http.MethodPost, apptest.GatewayURL+"/v1/chat/completions", strings.NewReader(body))
	in.failOnError(err)
	request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}, "X-Claude-Code-Session-Id": {"run-1"}}
	response, err := bubble.Client(in.t).Do(request)
	in.failOnError(err)
	io.Copy(io.Discard, response.Body)
	response.Body.Close()
}

// expectTotals checks that a list, the usage, the chart and an export each have a number of requests, without a gap.
func (in *storedInstallation) expectTotals(want int64) {
	t := in.t
	t.Helper()
	list := fetch(in, ops.Call(ops.ListRequests))
	if list.Total != want || len(list.Requests) != int(want) || len(list.Missing) > 0 || !list.FromClickHouse {
		t.Errorf("the list has %d of %d requests, want %d; gaps: %+v", len(list.Requests), list.Total, want, list.Missing)
	}
	usage := fetch(in, ops.Call(ops.GetUsage).With("slot", "10"))
	if usage.Total.Requests != want || len(usage.Missing) > 0 {
		t.Errorf("the usage has %d requests, want %d; gaps: %+v", usage.Total.Requests, want, usage.Missing)
	}
	summary := fetch(in, ops.Call(ops.GetUsage).With("slot", "10").With("budget", "0"))
	if summary.Total.Requests != want || len(summary.Missing) > 0 {
		t.Errorf("the summary has %d requests, want %d; gaps: %+v", summary.Total.Requests, want, summary.Missing)
	}
	bySlot := map[int64]int64{}
	for _, r := range list.Requests {
		bySlot[r.At.Unix()/10]++
	}
	for _, row := range usage.Rows {
		if row.Requests != bySlot[row.At.Unix()/10] {
			t.Errorf("the slot at %s has %d requests, but the list has %v", row.At, row.Requests, bySlot)
		}
	}
	chart := fetch(in, ops.Call(ops.GetTraffic))
	if len(chart.Models) != 1 || chart.Models[0].Sum() != want || len(chart.Missing) > 0 {
		t.Errorf("want %d requests in the chart: %+v", want, chart)
	}
	name := filepath.Join(t.TempDir(), "all.jsonl")
	expectOutput(t, in.Installation, "requests export --since 90d "+name, 0, "Exported")
	data, _ := os.ReadFile(name)
	if strings.Count(string(data), "\n") != int(want) {
		t.Errorf("want %d requests in the export:\n%s", want, data)
	}
}

func TestStore_FindsRequestsAfterAllPodsAreReplaced(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		key := in.CreateKey("globex")
		in.sendStep(key)
		in.sendStep(key)
		sendRequests(t, in.Installation, "acme", 2, 3)
		before := listRequests(t, in.Installation, "acme")
		in.RollOut(in.config)
		time.Sleep(deliveryTime)
		in.expectTotals(8)
		in.RestartControl()
		time.Sleep(deliveryTime)
		in.expectTotals(8)

		after := listRequests(t, in.Installation, "acme")
		if len(after.Requests) != 6 || after.Requests[0].Cost == nil || !reflect.DeepEqual(before.Requests, after.Requests) {
			t.Fatalf("before: %+v\nafter: %+v", before, after)
		}
		if after.CallerCount != 2 || math.Abs(after.Callers[0].Spend-before.Callers[0].Spend) > 1e-9 {
			t.Errorf("callers before: %+v\nafter: %+v", before.Callers, after.Callers)
		}
		if byName := fetch(in, ops.Call(ops.ListRequests).With("who", "U-1")); byName.Total != 3 || len(byName.Missing) > 0 {
			t.Errorf("by name: %+v", byName)
		}
		expectOutput(t, in.Installation, "explain "+after.Requests[0].ID, 0, "acme", after.Requests[0].Gateway)
		_, err := ops.Do(t.Context(), in.Operator, ops.Call(ops.ExplainRequest, "r-0a1b2c3d-1"))
		if err == nil || !strings.Contains(err.Error(), "Neither ClickHouse nor") || strings.Contains(err.Error(), "lost") {
			t.Errorf("an unknown request: %v", err)
		}
		if tree := fetch(in, ops.Call(ops.GetAgentSession, "run-1")); tree.Sessions[0].Steps != 2 || len(tree.Missing) > 0 {
			t.Errorf("the session: %+v", tree)
		}
		block, err := api.Read[api.NewCorrection]([]byte(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"r"}`))
		in.failOnError(err)
		preview := fetch(in, ops.Send(ops.PreviewCorrection, block))
		if preview.ShareOfTraffic == nil || *preview.ShareOfTraffic != 0.75 || len(preview.Coverage.Missing) > 0 {
			t.Errorf("the preview: %+v", preview)
		}
	})
}

func TestStore_CountsEachRequestOnceDuringDelivery(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		key := in.CreateKey("acme")
		for round := range int64(5) {
			time.Sleep(3300 * time.Millisecond)
			in.sendStep(key)
			in.sendStep(key)
			time.Sleep(10 * time.Millisecond)
			in.expectTotals(2 * (round + 1))
		}
		for _, direction := range []string{"newest", "oldest"} {
			list := ops.Call(ops.ListRequests).With("order", direction)
			var paged []order.RecordedRequest
			var page api.RequestList
			for range 4 {
				page = fetch(in, list.With("limit", "3").With("after", page.Next))
				paged = append(paged, page.Requests...)
			}
			if page.Next != "" || !reflect.DeepEqual(paged, fetch(in, list).Requests) {
				t.Errorf("%s first, the pages have %+v", direction, paged)
			}
		}
	})
}

func TestStore_SilentGatewayLacksOnlyItsLastSeconds(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		sendRequests(t, in.Installation, "acme", 1, 4)
		sent := time.Now()
		time.Sleep(deliveryTime)
		bubble.Hosts(t).Cut("gateway-2", apptest.ControlHost)
		defer bubble.Hosts(t).Heal("gateway-2", apptest.ControlHost)
		list := listRequests(t, in.Installation, "acme")
		if list.Total != 4 || len(list.Missing) != 1 || list.Missing[0].Since.Before(sent) {
			t.Errorf("%d requests; gaps: %+v", list.Total, list.Missing)
		}
		expectOutput(t, in.Installation, "requests list", 0, "omit requests after", "from gateway gateway-2")
		earlier := fetch(in, ops.Call(ops.ListRequests).With("until", sent.UTC().Format(time.RFC3339Nano)))
		if earlier.Total != 4 || len(earlier.Missing) > 0 {
			t.Errorf("a delivered period has %d requests; gaps: %+v", earlier.Total, earlier.Missing)
		}
	})
}

func TestStore_GatewaysAnswerWhileItHangs(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		sendRequests(t, in.Installation, "acme", 1, 4)
		in.ReplaceGateway("gateway-1")
		time.Sleep(deliveryTime)
		in.hangsOn.Store(new("SELECT"))
		list := listRequests(t, in.Installation, "acme")
		kinds := slicesx.Map(list.Missing, func(gap api.MissingRecord) api.GapKind { return gap.Kind })
		if list.Total != 2 || !slices.Equal(kinds, []api.GapKind{api.GapStoreDown, api.GapDeparted}) {
			t.Errorf("%d requests; gaps: %+v", list.Total, list.Missing)
		}
		in.hangsOn.Store(nil)
		time.Sleep(2 * time.Minute)
		in.expectTotals(4)
	})
}

func TestStore_HidesMarkedCorrectionsAndErasedUsers(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		expectOutput(t, in.Installation, "incidents create misuse --severity SEV-4", 0, "i-1")
		expectOutput(t, in.Installation, "block org=acme --incident i-1 --reason confidential --yes", 0, "c-1")
		expectOutput(t, in.Installation, "incidents mark i-1 RED --operator op-1", 0, "")
		sendRequests(t, in.Installation, "acme", 1, 2)
		in.RollOut(in.config)
		time.Sleep(deliveryTime)
		stored := listRequests(t, in.Installation, "acme").Requests
		if len(stored) != 2 || stored[0].User == "" || len(stored[0].Corrections) != 1 {
			t.Fatalf("%+v", stored)
		}

		const password = "a long enough passphrase"
		fetch(in, ops.Send(ops.SetPassword, api.NewPassword{Password: password}))
		fetch(in, ops.Send(ops.StepUp, api.StepUp{Password: password}))
		in.hangsOn.Store(new("ALTER")) // The erasure stays pending.
		fetch(in, ops.Send(ops.EraseUser, api.NewUserErasure{User: "u-0", Reason: "asked"}))
		if byUser := fetch(in, ops.Call(ops.ListRequests).With("who", stored[0].User)); byUser.Total != 0 || !byUser.FromClickHouse {
			t.Errorf("a search for the erased user: %+v", byUser)
		}
		outsider := fetch(in, ops.Send(ops.CreateOperator, api.NewOperator{Name: "oncall-1", Roles: []string{"responder"}})).Token
		hidden := regexp.MustCompile("confidential|" + strings.TrimPrefix(stored[0].User, "~"))
		for _, command := range []string{"requests list -o json", "explain -o json " + stored[0].ID} {
			output, _ := in.RunCommandAs(outsider, strings.Fields(command)...)
			if !strings.Contains(output, "acme") || hidden.MatchString(output) {
				t.Errorf("%s:\n%s", command, output)
			}
		}
		name := filepath.Join(t.TempDir(), "all.jsonl")
		output, _ := in.RunCommandAs(outsider, "requests", "export", name)
		data, _ := os.ReadFile(name)
		if bytes.Count(data, []byte("\n")) != 2 || hidden.Match(data) || bytes.Contains(data, []byte(`"c-1"`)) {
			t.Errorf("%s\n%s", output, data)
		}
	})
}

func TestStore_LeavesAKeysOtherPromptsOutOfAChange(t *testing.T) {
	runWithStore(t, func(t *testing.T, in *storedInstallation) {
		key := in.CreateKey("acme")
		for i := range 100 {
			prompt := "Help the customer.\nBe brief.\n" + []string{"Be kind.", "Be blunt."}[i/50]
			if i%5 == 4 {
				prompt = "Write a title."
			}
			body := fmt.Sprintf(`{"model":"sim-large","max_output_tokens":16,"input":"hi","instructions":%q}`, prompt)
			response, err := in.SendRequest(t.Context(), key, "/v1/responses", body)
			in.failOnError(err)
			io.Copy(io.Discard, response.Body)
			response.Body.Close()
			time.Sleep(time.Second)
		}
		time.Sleep(deliveryTime)
		change := fetch(in, ops.Call(ops.GetChange, "sim-large"))
		list := fetch(in, ops.Call(ops.ListRequests).With("change", change.ID))
		if list.Total != 40 || !list.FromClickHouse {
			t.Errorf("got %d requests (from ClickHouse: %t), want the 40 with the edit", list.Total, list.FromClickHouse)
		}
	})
}
