package control

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func newLongList(element string, length int) string {
	return "[" + strings.Repeat(element+",", length-1) + element + "]"
}

// The test is not parallel, because it measures the allocations of the whole process.
func TestBody_LongListsAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for path, format := range map[string]string{
			"/conformance-checks/d-1/result":      `{"tests":%s}`,
			"/corrections":                        `{"scope":{"users":%s}}`,
			"/corrections/preview":                `{"scope":{"users":%s}}`,
			"/lists/abusers/add":                  `{"entries":%s}`,
			"/signals":                            `{"signals":%s}`,
			"/signals/alertmanager":               `{"alerts":%s}`,
			"/signals/alertmanager/api/v2/alerts": `%s`,
		} {
			for _, element := range []string{"0", "{}"} {
				body := fmt.Sprintf(format, newLongList(element, 1_000_000))
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				p := w.bad(http.StatusRequestEntityTooLarge, "body_too_large", "POST", path, body)
				runtime.ReadMemStats(&after)
				if !strings.Contains(p.Detail, "00,000 JSON") {
					t.Errorf("%s: the error does not state the limit: %s", path, p.Detail)
				}
				if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(8*len(body)) {
					t.Errorf("%s: refusing %d bytes of %s allocated %d bytes", path, len(body), element, allocated)
				}
			}
		}
	})
}

func TestBody_TheLimitAppliesToEachSignalOfABatch(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const signal = `{"type":"monitor.flagged","source":"test","title":"Scores","data":{"scores":%s}}`
		ordinary := fmt.Sprintf(signal, newLongList("0", 15_000))
		body := `{"signals":[` + strings.Repeat(ordinary+",", 40) + fmt.Sprintf(signal, newLongList("0", 500_000)) + `]}`
		var taken api.SignalsTaken
		w.ok(http.StatusOK, "POST", "/signals", body, &taken)
		if len(taken.Refused) != 1 || taken.Refused[0].Index != 40 || !strings.Contains(taken.Refused[0].Detail, "500,000 JSON values") {
			t.Errorf("got the refusals %+v, want one for the last signal", taken.Refused)
		}
	})
}
