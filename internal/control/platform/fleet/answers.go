package fleet

import (
	"log/slog"
	"runtime"
	"slices"
	"sync"

	"github.com/go-json-experiment/json"
)

// Decoded reads the answers of gateways, in their order, and logs those that it cannot read. It
// uses all processors: an operator waits for it, and 100 answers can have megabytes.
func Decoded[T any](log *slog.Logger, subject string, answers [][]byte) []*T {
	out, workers := make([]*T, len(answers)), min(runtime.GOMAXPROCS(0), len(answers))
	var all sync.WaitGroup
	for first := range workers {
		all.Go(func() {
			for i := first; i < len(answers); i += workers {
				out[i] = new(T)
				if r, ok := any(out[i]).(interface{ Reserve(answer []byte) }); ok {
					r.Reserve(answers[i])
				}
				if err := json.Unmarshal(answers[i], out[i]); err != nil {
					log.Warn("cannot parse a gateway's reply", "subject", subject, "error", err)
					out[i] = nil
				}
			}
		})
	}
	all.Wait()
	return slices.DeleteFunc(out, func(v *T) bool { return v == nil })
}
