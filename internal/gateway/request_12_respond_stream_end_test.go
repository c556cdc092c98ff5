package gateway

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
)

func TestStream_IsServedOnceItsFinalEventIsDelivered(t *testing.T) {
	t.Parallel()
	const chunk = `{"choices":[{"index":0,"delta":{"content":"a"}}]}`
	for last, want := range map[string]string{"[DONE]": `outcome="ok"`, chunk: `outcome="client_gone"`} {
		t.Run(last, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", "text/event-stream")
					io.WriteString(w, formatEvents(chunk, last))
					w.(http.Flusher).Flush()
					time.Sleep(time.Second)
				})
				g := newPlane(t).start(startSim(t), toProvider(pr, ""))
				request := must(http.NewRequest(http.MethodPost, "http://"+g.Addr()+chatPath, strings.NewReader(chat("sim-large", "hi", `,"stream":true`))))
				request.Header.Set("Authorization", "Bearer "+secret)
				response := must(bubble.Client(t).Do(request))
				bufio.NewReader(response.Body).ReadString('\n')
				time.Sleep(time.Millisecond)
				response.Body.Close()
				time.Sleep(time.Minute)
				metrics := must(bubble.Client(t).Get("http://" + g.AdminAddr() + "/metrics"))
				defer metrics.Body.Close()
				for line := range strings.Lines(string(must(io.ReadAll(metrics.Body)))) {
					if strings.HasPrefix(line, "andon_requests_total") && strings.Contains(line, `"openai"`) && strings.HasSuffix(line, " 1\n") != strings.Contains(line, want) {
						t.Errorf("want one request with %s, but got: %s", want, line)
					}
				}
			})
		})
	}
}
