package sim

import (
	"bytes"
	"strings"
	"time"
)

// Behavior is how a model goes wrong, in parts that are independent of each other. The zero value is a healthy model.
type Behavior struct {
	Failure Failure       // It responds with this error at once.
	Hangs   bool          // It sends not even headers, until its behavior changes.
	Delay   time.Duration // Its first token comes this much later. A stream's opening events do not wait.
	Pause   time.Duration // Its second token comes this much later.
	IsEmpty bool          // It generates no token, and ends normally.
	IsWrong bool          // It answers with WrongText.

	// These select the requests that are affected. Each zero value selects all.
	Share          float64
	Path           string // the end of the path, such as "/responses"
	Tier           string // the request's service_tier
	Key            string // the API key, which stands for one account at the provider
	OnlyStreamed   bool
	OnlyUnstreamed bool
}

// affects reports whether a call gets the behavior. It expects compact JSON, as tests and SDKs send it.
func (b *Behavior) affects(c *call) bool {
	if *b == (Behavior{}) {
		return false
	}
	const steps = 1000
	isStreamed := bytes.Contains(c.body, []byte(`"stream":true`)) || strings.HasSuffix(c.r.URL.Path, "-stream")
	switch {
	case b.OnlyStreamed && !isStreamed, b.OnlyUnstreamed && isStreamed, !strings.HasSuffix(c.r.URL.Path, b.Path):
		return false
	case b.Key != "" && c.account() != b.Key:
		return false
	case b.Tier != "" && !bytes.Contains(c.body, []byte(`"service_tier":"`+b.Tier+`"`)):
		return false
	}
	return b.Share == 0 || float64(mix(c.seq)%steps) < b.Share*steps
}

// change applies the behavior to a response that is planned.
func (b *Behavior) change(a *answer) {
	a.dir.First += b.Delay
	a.dir.Pause += b.Pause
	if b.IsWrong {
		pieces := escapeAll(split(WrongText))
		a.says = []speech{{pieces: pieces, n: len(pieces)}}
	}
	if !b.IsEmpty {
		return
	}
	a.why = finishStop
	a.tool = ""
	for i := range a.says {
		a.says[i].n = 0
	}
}
