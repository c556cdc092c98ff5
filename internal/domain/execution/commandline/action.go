package commandline

import (
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// ReadAction returns the correction that a recommended failover, stop or block applies. Its reason is empty if the
// operator has to supply one. ok is false for any other action, and for one with an argument that this function does not
// know, because the rest could be a wider correction.
func ReadAction(action *words.Action) (n api.NewCorrection, ok bool) {
	switch {
	case action.Is(words.Failover):
		n = api.NewCorrection{Kind: correction.Stop, Params: correction.FailoverParams(), Reason: api.FailoverReason}
	case action.Is(words.Stop):
		n = api.NewCorrection{Kind: correction.Stop, Params: correction.Params{Level: "L3"}}
	case action.Is(words.Block):
		n = api.NewCorrection{Kind: correction.Access, Params: correction.Params{Mode: "block"}}
	default:
		return n, false
	}
	args := action.Args
	if action.ID != "" {
		args = slices.Concat([]string{action.ID}, args)
	}
	for i := 0; i < len(args); i++ {
		name, value, isCondition := strings.Cut(args[i], "=")
		isFlag := strings.HasPrefix(name, "--")
		switch {
		case args[i] == "--preview":
			continue
		case isCondition:
		case isFlag && i+1 < len(args):
			i++
			value = args[i]
		case !isFlag && n.Kind == correction.Stop:
			value = name
			name = "model"
		default:
			return api.NewCorrection{}, false
		}
		if !setOption(&n, strings.TrimPrefix(name, "--"), value) {
			return api.NewCorrection{}, false
		}
	}
	return n, true
}

// setOption applies one flag or condition, and reports whether it could.
func setOption(n *api.NewCorrection, name, value string) bool {
	switch name {
	case "to", "fallback":
		n.Fallback = value
	case "incident":
		n.Incident = value
	case "reason":
		if value != "TEXT" { // a placeholder for the terminal
			n.Reason = value
		}
	case "for":
		return n.For.UnmarshalText([]byte(value)) == nil
	default:
		return addCondition(&n.Scope, name, splitValues(value))
	}
	return true
}

func addCondition(scope *correction.Scope, name string, values []string) bool {
	for dimension := range correction.AllDims.Each() {
		if dimension.Flag() == name && len(values) > 0 {
			listed := scope.Values(dimension)
			*listed = append(*listed, values...)
			return true
		}
	}
	return false
}

// splitValues reads the values that words.Condition has written. It returns nil if one is empty or malformed.
func splitValues(text string) (values []string) {
	for {
		value, rest, hasMore := strings.Cut(text, ",")
		if strings.HasPrefix(text, `"`) {
			quoted, _ := strconv.QuotedPrefix(text)
			value, _ = strconv.Unquote(quoted) // After an error, the value is empty.
			rest, hasMore = strings.CutPrefix(text[len(quoted):], ",")
		}
		if value == "" || !hasMore && rest != "" {
			return nil
		}
		values = append(values, value)
		if !hasMore {
			return values
		}
		text = rest
	}
}
