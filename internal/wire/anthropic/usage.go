package anthropic

import (
	"bytes"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
	"andon/order"
)

// Usage reads "usage" at the top level of a message or of a message_delta event, or inside
// "message" in message_start. Tokens that are read from or written to the cache are input,
// too. The counts of a stream are cumulative.
//
// The usage of compaction and advisors is only in "iterations", together with that of the
// turns; the other members only have the sum of the turns. So the larger of the two sums is
// the usage of the call.
func (api) Usage(rt wire.Route, data []byte, u *wire.Usage) bool {
	if rt.Op == wire.OpCountTokens || !bytes.Contains(data, []byte(`"usage"`)) {
		return false
	}
	return wire.ReadUsage(data, "message", "usage", u, counts)
}

func counts(s *scan.Scanner, u *wire.Usage) (found bool) {
	var all, iterations wire.Usage
	var speed, tier string
	s.Object()
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case "iterations":
			iterations = readIterations(s)
		case "server_tool_use":
			all.Tools = all.ReadToolUse(s)
		case "output_tokens_details":
			s.Field("thinking_tokens", func() { all.Reasoning = s.Number() })
		case "speed":
			speed = order.NormalizeTier(s.Word())
		case "service_tier":
			tier = order.NormalizeTier(s.Word())
		case "inference_geo":
			all.Region = order.NormalizeRegion(s.Word())
		default:
			found = count(s, name, &all) || found
		}
	}
	if s.Err() != nil || !found {
		return false
	}
	all.Tier = speed
	if !order.IsPremiumTier(speed) && tier != "" && tier != order.TierStandard { // A standard tier says nothing about the speed.
		all.Tier = tier
	}
	u.Most(&all)
	u.Most(&iterations)
	return true
}

// maxSteps limits the iterations that are priced one by one. The tokens of later ones still count.
const maxSteps = 128

// maxModelName limits the bytes in the name of an iteration's model.
const maxModelName = 200

// readIterations returns the sum of all iterations. It has no steps if the call's own model ran only once.
func readIterations(s *scan.Scanner) (sum wire.Usage) {
	var room [1]wire.Step
	steps := room[:0]
	var ownModel string
	s.Elements(func() {
		step, kind := readIteration(s, &sum)
		switch {
		case len(steps) == 0 && kind == "message":
			ownModel = step.Model
		case kind == "fallback_message" && step.Model == ownModel: // The fallback has served the whole call.
			ownModel = ""
		}
		if len(steps) < maxSteps {
			steps = append(steps, step)
		}
	})
	if len(steps) == 0 || len(steps) == 1 && steps[0].Model == ownModel {
		return sum
	}
	kept := make([]wire.Step, len(steps))
	for i, step := range steps {
		if step.Model == ownModel {
			step.Model = ""
		}
		step.Model = strings.Clone(step.Model[:min(len(step.Model), maxModelName)])
		kept[i] = step
	}
	sum.Steps = &kept
	return sum
}

// readIteration reads one iteration and adds it to sum. The strings that it returns alias the response.
func readIteration(s *scan.Scanner, sum *wire.Usage) (step wire.Step, kind string) {
	var used wire.Usage
	var model string
	s.Members(func(name []byte) {
		switch string(name) {
		case "type":
			kind = s.Word()
		case "model":
			model = s.Word()
		default:
			count(s, name, &used)
		}
	})
	sum.Add(&used)
	return used.ToStep(model), kind
}

// count adds the value of a member with a token count, and reports whether it is one. It skips other members.
func count(s *scan.Scanner, name []byte, u *wire.Usage) bool {
	switch string(name) {
	case "cache_creation_input_tokens":
		u.CacheWrite = s.Number()
		u.Input = wire.Sum(u.Input, u.CacheWrite)
	case "input_tokens":
		u.Input = wire.Sum(u.Input, s.Number())
	case "cache_read_input_tokens":
		u.Cached = s.Number()
		u.Input = wire.Sum(u.Input, u.Cached)
	case "output_tokens":
		u.Output = s.Number()
	case "cache_creation":
		u.CacheWrite1h = wire.ReadCacheDurations(s)
		return false
	default:
		s.Skip()
		return false
	}
	return true
}
