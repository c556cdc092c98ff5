//go:build real

package realtest

import (
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"andon/internal/gateway/extproc/extproctest"
)

// idleProcessorVariable makes the test program run a processor that does nothing, at the address in its value.
const idleProcessorVariable = "IDLE_PROCESSOR_LISTEN"

func init() {
	if address := os.Getenv(idleProcessorVariable); address != "" {
		panic(serveIdleProcessor(address))
	}
}

// serveIdleProcessor lets every message pass. It has the same gRPC settings as Andon, and parses as little as it can.
func serveIdleProcessor(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return grpc.NewServer(grpc.ForceServerCodec(extproctest.RawCodec{}), grpc.NumStreamWorkers(32), grpc.StaticStreamWindowSize(256<<10),
		grpc.StaticConnWindowSize(16<<20), grpc.UnknownServiceHandler(func(_ any, rpc grpc.ServerStream) error {
			const responseBody = 5
			field := extproctest.Field
			for message := []byte(nil); rpc.RecvMsg(&message) == nil; {
				phase, _, size := protowire.ConsumeTag(message)
				answer := ""
				if phase == responseBody { // HttpBody and StreamedBodyResponse have the same fields.
					chunk, _ := protowire.ConsumeString(message[size:])
					answer = field(1, field(3, field(3, chunk)))
				}
				if err := rpc.SendMsg([]byte(field(phase-1, answer))); err != nil {
					return err
				}
			}
			return nil
		})).Serve(l)
}

// BenchmarkEnvoy sends one request at a time, in turns through Envoy without the filter, with a processor that does
// nothing, and with Andon. As in test/bench, a figure is the median over short rounds.
// The ratio of the median latencies that the two processors add should be at most 1.2.
//
//	go test -tags real -run '^$' -bench Envoy -benchtime 30x ./test/realtest
func BenchmarkEnvoy(b *testing.B) {
	const warmUp, perTurn = 20, 150 // requests
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	p, idle := startProcessor(b), freeAddress(b)
	startProcess(b, "", []string{idleProcessorVariable + "=" + idle}, os.Args[0])
	urls := [...]string{
		startEnvoy(b, idle, p.sim, "  - name: andon\n                    typed_config:", "  - name: andon\n                    disabled: true\n                    typed_config:"),
		startEnvoy(b, idle, p.sim),
		startEnvoy(b, p.address, p.sim),
	}
	for _, kind := range []string{"plain", "stream"} {
		b.Run(kind, func(b *testing.B) {
			body := envoyChat("hello", kind == "stream")
			measure := func(url string) time.Duration {
				began := time.Now()
				resp, err := openRequest(http.MethodPost, url+chatPath, body, bearer(p.key))
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
				if err != nil || resp.StatusCode != http.StatusOK {
					b.Fatal(resp, err)
				}
				return time.Since(began)
			}
			var without, idle, andon []float64 // of each round
			for round := 0; b.Loop(); round++ {
				var p50 [len(urls)]float64
				for turn := range urls {
					i, times := (round+turn)%len(urls), make([]float64, warmUp+perTurn)
					for k := range times {
						times[k] = measure(urls[i]).Seconds() * 1e6
					}
					p50[i] = median(times[warmUp:])
				}
				without, idle, andon = append(without, p50[0]), append(idle, p50[1]-p50[0]), append(andon, p50[2]-p50[0])
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(without), "µs-without")
			b.ReportMetric(median(idle), "µs-added-by-idle")
			b.ReportMetric(median(andon), "µs-added-by-andon")
			b.ReportMetric(median(andon)/median(idle), "ratio")
		})
	}
}
