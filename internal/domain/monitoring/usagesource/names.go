package usagesource

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// seriesKind says what the value of a series means.
type seriesKind uint8

const (
	outputTokens seriesKind = iota
	inputTokens
	decodeSteps // llama.cpp counts these even for a stream whose client leaves.
	startTime   // It changes at a restart, even if the counters have already caught up.
)

// seriesKinds has the metrics that Andon reads, as the servers' own source code spells them.
var seriesKinds = map[string]seriesKind{
	"vllm:generation_tokens_total":    outputTokens,
	"vllm:prompt_tokens_total":        inputTokens,
	"vllm:generation_tokens_created":  startTime,
	"sglang:generation_tokens_total":  outputTokens,
	"sglang:prompt_tokens_total":      inputTokens,
	"llamacpp:tokens_predicted_total": outputTokens,
	"llamacpp:prompt_tokens_total":    inputTokens,
	"llamacpp:n_decode_total":         decodeSteps,
	"process_start_time_seconds":      startTime,
}

const (
	rayPrefix = "ray_"           // Ray Serve puts it before the metrics of its engine.
	rayLag    = 15 * time.Second // Ray's workers export their metrics only every 10 seconds.
)

// spellings maps each name that a page may have to its name in seriesKinds. Ray and some collectors replace the colon.
var spellings = func() map[string]string {
	all := map[string]string{}
	for name := range seriesKinds {
		all[name] = name
		if strings.Contains(name, ":") {
			withoutColon := strings.Replace(name, ":", "_", 1)
			all[withoutColon] = name
			all[rayPrefix+name] = name
			all[rayPrefix+withoutColon] = name
		}
	}
	return all
}()

// toCounts returns a value of this kind as Counts.
func (k seriesKind) toCounts(value int64) Counts {
	switch k {
	case outputTokens:
		return Counts{Output: value}
	case inputTokens:
		return Counts{Input: value}
	case decodeSteps:
		return Counts{Steps: value}
	}
	return Counts{}
}

// ErrNoCounters is the failure of a page without a token counter. SGLang and Ray Serve have such a page until their
// first request.
var ErrNoCounters = errors.New("the page has none of the token counters of vLLM, SGLang, Ray Serve and llama.cpp")

var tokenCounterName = regexp.MustCompile(`^[\w:]{0,60}tokens[\w:]{0,40}_total$`)

// explainNoCounters returns ErrNoCounters with advice. It names a counter that a server may have renamed.
func explainNoCounters(body []byte) error {
	for line := range bytes.Lines(body) {
		name := findMetricName(bytes.TrimSpace(line))
		if tokenCounterName.Match(name) {
			return fmt.Errorf("%w. Andon does not know its counter %s. If that counts output tokens, "+
				"let Prometheus rename it to vllm:generation_tokens_total, and read /federate", ErrNoCounters, name)
		}
	}
	return fmt.Errorf("%w, such as vllm:generation_tokens_total. Check the URL, unless the server has not had a request yet", ErrNoCounters)
}

// findMetricName returns the first word of a line.
func findMetricName(line []byte) []byte {
	end := bytes.IndexAny(line, "{ \t")
	if end < 0 {
		return line
	}
	return line[:end]
}
