package gateway

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// listStoredEvents returns the 107 events of a stored response, as OpenAI sends them.
func listStoredEvents() (events []string) {
	id := strings.Repeat("0a", 25)
	add := func(name, members string) {
		events = append(events, fmt.Sprintf("event: response.%s\ndata: {\"type\":\"response.%[1]s\",\"sequence_number\":%d,%s}\n\n", name, len(events), members))
	}
	place := `"item_id":"msg_` + id + `","output_index":0,"content_index":0`
	text := `"` + strings.Repeat("word ", 100) + `"`
	part := `{"type":"output_text","annotations":[],"text":` + text + `}`
	item := `{"id":"msg_` + id + `","type":"message","role":"assistant","content":[` + part + `]}`
	response := `"response":{"id":"resp_` + id + `","object":"response","created_at":1,"model":"m","store":true,"tools":[],"output":[%s]}`
	add("created", fmt.Sprintf(response, ""))
	add("output_item.added", `"output_index":0,"item":{"id":"msg_`+id+`","type":"message","role":"assistant","content":[]}`)
	add("content_part.added", place+`,"part":{"type":"output_text","annotations":[],"text":""}`)
	for range 100 {
		add("output_text.delta", place+`,"delta":"word ","logprobs":[],"obfuscation":"Xy3kP9"`)
	}
	add("output_text.done", place+`,"text":`+text)
	add("content_part.done", place+`,"part":`+part)
	add("output_item.done", `"output_index":0,"item":`+item)
	add("completed", fmt.Sprintf(response, item))
	return events
}

// serveEvents answers each request with one write for each text, and waits until each has been received.
func serveEvents(b *testing.B, writes []string, received chan struct{}) (url string) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	b.Cleanup(func() { listener.Close() })
	var chunks [][]byte
	for _, text := range writes {
		chunks = append(chunks, fmt.Appendf(nil, "%x\r\n%s\r\n", len(text), text))
	}
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for request := make([]byte, 8192); ; {
			if _, err := conn.Read(request); err != nil {
				return
			}
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
			for _, chunk := range chunks {
				conn.Write(chunk)
				<-received
			}
			io.WriteString(conn, "0\r\n\r\n")
		}
	}()
	return "http://" + listener.Addr().String()
}

// startStoredStreams returns a function that streams one stored response through a new gateway.
func startStoredStreams(b *testing.B, writes []string, sealsIDs bool) (stream func()) {
	received := make(chan struct{}, 1)
	url := serveEvents(b, writes, received)
	g := newPlane(b).start(startSim(b), func(c *Config) {
		c.Upstreams[0].BaseURL = url
		c.Upstreams[0].Account = "refuse"
		c.Upstreams[0].SealIDs = &sealsIDs
	})
	conn := must(net.Dial("tcp", g.Addr()))
	b.Cleanup(func() { conn.Close() })
	const body = `{"model":"sim-large","input":"hello","stream":true}`
	request := fmt.Sprintf("POST /v1/responses HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", secret, len(body), body)
	buffer := make([]byte, 64<<10)
	readUntil := func(end string) (last []byte) {
		for !bytes.HasSuffix(last, []byte(end)) {
			last = buffer[:must(conn.Read(buffer))]
		}
		return last
	}
	return func() {
		io.WriteString(conn, request)
		for range len(writes) - 1 {
			readUntil("\n\n\r\n")
			received <- struct{}{}
		}
		if last := readUntil("]}]}}\n\n\r\n"); bytes.Contains(last, []byte("_andon1")) != sealsIDs {
			b.Fatalf("the stream ends with %s", last)
		}
		received <- struct{}{}
		readUntil("0\r\n\r\n")
	}
}

// BenchmarkStoredStream reports the time of a stored, streamed response with sealed IDs as a ratio to that without.
// Run it with -cpu 1, so that this is processor time. It includes the caller and the provider.
func BenchmarkStoredStream(b *testing.B) {
	events := listStoredEvents()
	for name, writes := range map[string][]string{"events one by one": events, "all events at once": {strings.Join(events, "")}} {
		b.Run(name, func(b *testing.B) {
			streams := [...]func(){startStoredStreams(b, writes, false), startStoredStreams(b, writes, true)}
			var took [len(streams)]time.Duration
			for b.Loop() {
				for i, stream := range streams {
					began := time.Now()
					stream()
					took[i] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[0].Microseconds())/float64(b.N), "unsealed-µs")
			b.ReportMetric(float64(took[1])/float64(took[0]), "sealed/unsealed")
		})
	}
}
