package words

import (
	"slices"
	"strconv"
	"strings"
)

// Releases up to 0.5 sent and stored only the words of an action's command line. This file recovers the named values
// that today's readers ask for. Its tables describe those releases, so a new verb or flag needs no entry.

// Unreadable is the name of a released argument that is malformed. Do not carry out an action that has one.
const Unreadable = "unreadable"

// legacySwitches are the flags without an argument.
var legacySwitches = []string{
	"all", "callers", "confirm", "exact", "exercise", "follow", "from-scope", "help", "lower-stop", "preview", "shadow",
	"sources", "stay-off", "transcript",
}

// legacyLists are the flags that select several values of a scope.
var legacyLists = []string{"key", "model", "org", "session", "user", "version"}

// parseLegacyArgs returns the values that an action's arguments express.
func (a *Action) parseLegacyArgs() (values []NamedValue) {
	add := func(name string, texts ...string) {
		if len(texts) == 0 {
			values = append(values, NamedValue{Name: Unreadable, Value: name})
		}
		for _, text := range texts {
			values = append(values, NamedValue{Name: name, Value: text})
		}
	}
	position := 0
	hasFlags := true
	for i := 0; i < len(a.Args); i++ {
		name, value, hasValue := strings.Cut(a.Args[i], "=")
		name, isFlag := strings.CutPrefix(name, "--")
		switch {
		case !hasFlags || !isFlag && !hasValue:
			add(a.nameLegacyOperand(position), a.Args[i])
			position++
			continue
		case a.Args[i] == "--":
			hasFlags = false
			continue
		case hasValue:
		case slices.Contains(legacySwitches, name):
			value = "true"
		case i+1 == len(a.Args):
			add(name)
			continue
		default:
			i++
			value = a.Args[i]
		}
		if !isFlag || slices.Contains(legacyLists, name) {
			add(name, splitLegacyList(value)...)
		} else {
			add(name, value)
		}
	}
	return values
}

// nameLegacyOperand returns the name of the operand at a position after the action's ID.
func (a *Action) nameLegacyOperand(position int) string {
	names := []string{"id"}
	switch a.Verb {
	case Stop, Failover:
		names = []string{"model"}
	case CloseCase:
		names = []string{"result"}
	case SetStatus:
		names = []string{"status"}
	case SetTime:
		names = []string{"time", "at"}
	case AdvanceRun:
		names = []string{"command", "run", "step", "choice"}
		isLast := position+1 == len(a.Args) || looksLikeFlag(a.Args[position+1])
		if position == 2 && isLast && (a.Args[0] == "decide" || a.Args[0] == "met") { // The choice is about the whole run.
			return "choice"
		}
	}
	return names[min(position, len(names)-1)]
}

// splitLegacyList reads the values that Condition has written. It returns nil if one is empty or malformed.
func splitLegacyList(text string) (values []string) {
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

// dropLegacyFlag removes a leading --like, whose value is an operand today. The API's actions and stored ones have
// the value under the flag's name.
func (a *Action) dropLegacyFlag(args []string) []string {
	if a.Is(FindRelated) && len(args) > 1 && args[0] == "--like" && !looksLikeFlag(args[1]) {
		return args[1:]
	}
	return args
}
