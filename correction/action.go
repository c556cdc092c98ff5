package correction

import "andon/internal/lib/slicesx"

// Action says what a correction does. Its value is the command that applies such a correction.
// A kind can have several actions: for example, kind access is either a block or an allowlist.
// Later releases may add actions.
type Action string

// The actions.
const (
	ActionStop      Action = "stop"       // takes a model away
	ActionBlock     Action = "block"      // refuses the callers in scope
	ActionAllowOnly Action = "allow-only" // refuses all callers except those in scope
	ActionProhibit  Action = "prohibit"   // refuses a use case
	ActionDisable   Action = "disable"    // switches features or tools off
	ActionClamp     Action = "clamp"      // bounds the parameters of a request
	ActionFilter    Action = "filter"     // looks for text in prompts or responses
	ActionPin       Action = "pin"        // serves one version of a model
	ActionInstruct  Action = "instruct"   // changes the system prompt
	ActionLimit     Action = "limit"      // sets a rate limit
)

// actionsByKind lists the actions of each kind. The first is the one that no parameter selects.
var actionsByKind = map[Kind][]Action{
	Stop:       {ActionStop},
	Access:     {ActionBlock, ActionAllowOnly},
	Use:        {ActionProhibit},
	Capability: {ActionDisable, ActionClamp, ActionFilter, ActionPin, ActionInstruct},
	Rate:       {ActionLimit},
}

// Action returns what the correction does. For a kind that this release does not know, the
// result is the name of the kind. It does not allocate.
func (c *Correction) Action() Action {
	switch p := &c.Params; {
	case p.Mode == "allow_only":
		return ActionAllowOnly
	case len(p.Clamp) > 0:
		return ActionClamp
	case p.Filter != nil:
		return ActionFilter
	case p.Pin != "":
		return ActionPin
	case p.Instruct != nil:
		return ActionInstruct
	}
	if actions := actionsByKind[c.Kind]; actions != nil {
		return actions[0]
	}
	return Action(c.Kind)
}

// Command returns the command that makes the correction: one of [Kind.Commands].
func (c *Correction) Command() string { return string(c.Action()) }

// Commands returns the commands that make corrections of a kind, such as "limit" for Rate. Texts
// for people use these words; the kind's own name is for the API and for plans. A kind that this
// release does not know has its own name.
func (k Kind) Commands() []string {
	commands := slicesx.Strings(actionsByKind[k])
	if commands == nil {
		return []string{string(k)}
	}
	return commands
}

// Refuses reports whether the action exists to refuse requests. The other actions serve requests
// in a restricted way, and refuse only those that do not fit.
func (a Action) Refuses() bool {
	return a == ActionStop || a == ActionBlock || a == ActionAllowOnly || a == ActionProhibit
}
