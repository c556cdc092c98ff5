package bedrock

import (
	"bytes"
	"cmp"
	"net/http"
	"strconv"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/openai"
	"andon/internal/wire/scan"
	"andon/order"
)

// metricsMember is what Bedrock adds to the last of a vendor's own events.
const metricsMember = "amazon-bedrock-invocationMetrics"

// guardrailRefusal is the category of the refusal when a Bedrock guardrail blocks a request.
const guardrailRefusal = "guardrail_intervened"

// Usage reads the token counts of Converse or of the vendor, and Bedrock's own metrics.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) (found bool) {
	if rt.API == CountTokens {
		return false
	}
	if vendor, own := findVendorAPI(rt); vendor != nil && rt.API == Invoke {
		found = vendor.Usage(own, data, u)
	} else if bytes.Contains(data, []byte(`"usage"`)) {
		found = readConverseUsage(data, u) // Amazon's own models use this form on both APIs.
	}
	if rt.API == Invoke && bytes.Contains(data, []byte(metricsMember)) {
		found = wire.ReadUsage(data, "", metricsMember, u, readCounts) || found
	}
	return found
}

// readConverseUsage reads "usage" and the service tier beside it, in a response or in the last event of a stream.
func readConverseUsage(data []byte, u *wire.Usage) (found bool) {
	s := scan.New(data)
	defer s.Free()
	var tier string
	readTier := func() { tier = wire.ChooseTier(tier, order.NormalizeTier(s.Word())) }
	readMember := func(name []byte) {
		switch string(name) {
		case "usage":
			found = readCounts(s, u) || found
		case "serviceTier":
			s.Field("type", readTier)
		case "performanceConfig":
			s.Field("latency", readTier)
		default:
			s.Skip()
		}
	}
	s.Members(func(name []byte) {
		if string(name) == "metadata" {
			s.Members(readMember)
		} else {
			readMember(name)
		}
	})
	if found && tier != "" {
		u.Tier = tier
	}
	return found
}

// readHourlyWrites reads the cache writes by duration, and returns the tokens that are kept for an hour.
func readHourlyWrites(s *scan.Scanner) (hourly int64) {
	s.Elements(func() {
		var duration string
		var tokens int64
		s.Members(func(name []byte) {
			switch string(name) {
			case "ttl":
				duration = s.Word()
			case "inputTokens":
				tokens = s.Number()
			default:
				s.Skip()
			}
		})
		if duration == "1h" {
			hourly = wire.Sum(hourly, tokens)
		}
	})
	return hourly
}

// readCounts reads "usage" or the metrics. Neither includes cached tokens in its number of input tokens.
func readCounts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var counts wire.Usage
	s.Members(func(name []byte) {
		switch string(name) {
		case "inputTokens", "inputTokenCount":
			counts.Input, found = s.Number(), true
		case "outputTokens", "outputTokenCount":
			counts.Output, found = s.Number(), true
		case "cacheReadInputTokens", "cacheReadInputTokenCount":
			counts.Cached = max(counts.Cached, s.Number())
		case "cacheWriteInputTokens", "cacheWriteInputTokenCount":
			counts.CacheWrite = max(counts.CacheWrite, s.Number())
		case "cacheDetails":
			counts.CacheWrite1h = readHourlyWrites(s)
		default:
			s.Skip()
		}
	})
	if s.Err() != nil || !found {
		return false
	}
	addCounts(u, counts)
	return true
}

func addCounts(u *wire.Usage, counts wire.Usage) {
	counts.Input = wire.Sum(counts.Input, wire.Sum(counts.Cached, counts.CacheWrite))
	u.Most(&counts)
}

// ReadUsageHeaders reads the token counts that Bedrock sends beside a vendor's own response that is not a stream.
func ReadUsageHeaders(h http.Header, u *wire.Usage) (found bool) {
	count := func(name string) int64 {
		n, err := strconv.ParseUint(h.Get(name), 10, 63)
		if err != nil {
			return 0
		}
		found = true
		return int64(n)
	}
	addCounts(u, wire.Usage{
		Input:      count("X-Amzn-Bedrock-Input-Token-Count"),
		Output:     count("X-Amzn-Bedrock-Output-Token-Count"),
		Cached:     count("X-Amzn-Bedrock-Cache-Read-Input-Token-Count"),
		CacheWrite: count("X-Amzn-Bedrock-Cache-Write-Input-Token-Count"),
	})
	return found
}

// Outcome reads why a response ended, and counts its tool calls. Converse names neither the response nor its model.
func (api) Outcome(rt wire.Route, data []byte, o *wire.Outcome) {
	if vendor, own := findVendorAPI(rt); vendor != nil && rt.API == Invoke {
		vendor.Outcome(own, data, o)
		return
	}
	if !bytes.Contains(data, []byte(`eason"`)) && !bytes.Contains(data, []byte(`"start"`)) {
		return
	}
	s := scan.New(data)
	defer s.Free()
	var readMember func(name []byte)
	readMember = func(name []byte) {
		switch string(name) {
		case "output", "message", "start":
			s.Members(readMember)
		case "content":
			s.Elements(func() { s.Members(readMember) })
		case "toolUse":
			o.ToolCalls++
			s.Skip()
		default:
			readFinish(s, name, o.SetFinish)
		}
	}
	s.Members(readMember)
}

// readFinish passes on the finish reasons in one member of a response, and skips any other member. With InvokeModel,
// each vendor has its own name and place for them.
func readFinish(s *scan.Scanner, name []byte, add func(reason string)) {
	readMember := func(name []byte) { readFinish(s, name, add) }
	switch string(name) {
	case "stopReason", "stop_reason", "finish_reason", "completionReason":
		add(s.Word())
	case "messageStop":
		s.Members(readMember)
	case "results", "outputs", "generations":
		s.Elements(func() { s.Members(readMember) })
	case "choices":
		s.Elements(func() { add(readChoiceFinish(s)) })
	default:
		s.Skip()
	}
}

// readChoiceFinish returns the finish reason of one choice. DeepSeek calls it stop_reason. Beside a finish_reason, that
// member repeats the caller's stop sequence, with which a caller could imitate a failure.
func readChoiceFinish(s *scan.Scanner) string {
	var finish, stop string
	s.Members(func(name []byte) {
		switch string(name) {
		case "finish_reason":
			finish = s.Word()
		case "stop_reason":
			stop = s.Word()
		default:
			s.Skip()
		}
	})
	return cmp.Or(finish, stop)
}

// Troubled is also true for the event with Bedrock's metrics, so that the gateway reads that event of a stream.
func (api) Troubled(data []byte) bool {
	for _, mark := range [...]string{"filtering policy", "amazon-bedrock-"} {
		if bytes.Contains(data, []byte(mark)) {
			return true
		}
	}
	return wire.HasUnusualFinish(data, `Reason"`) || anthropic.Wire.Troubled(data) || openai.Wire.Troubled(data)
}

// Trouble reads the refusals of guardrails and models, and errors of AWS or of the vendor.
func (api) Trouble(rt wire.Route, data []byte) (t wire.Trouble) {
	if vendor, own := findVendorAPI(rt); vendor != nil && rt.API == Invoke {
		t = vendor.Trouble(own, data)
	}
	s := scan.New(data)
	defer s.Free()
	var failure wire.ProviderError
	s.Members(func(name []byte) {
		switch string(name) {
		case "amazon-bedrock-guardrailAction":
			if s.Word() == "INTERVENED" {
				t.Refuse(guardrailRefusal)
			}
		case "message":
			failure.ReadMember(s, name)
		default:
			readFinish(s, name, failure.AddFinish)
		}
	})
	failure.AddTo(&t)
	return t
}
