package openc2

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"time"

	"andon/correction"
)

// Namespace is the actuator profile with Andon's targets and arguments.
const Namespace = "x-andon"

// ContentType is the media type of a message's content.
const ContentType = "application/openc2"

// MaxCommandID is the longest command_id, in characters (section 3.3.1).
const MaxCommandID = 36

// Message is one command or response, with the elements of section 3.2.
type Message struct {
	Content     any    `json:"content"` // Command or Response
	ContentType string `json:"content_type"`
	MsgType     string `json:"msg_type"` // command or response
	Status      int    `json:"status,omitzero"`
	RequestID   string `json:"request_id"`
	Created     int64  `json:"created"` // milliseconds since 1970
	From        string `json:"from"`
}

// Command is one command (section 3.3.1). Target has exactly one member.
type Command struct {
	Action    string         `json:"action"`
	Target    map[string]any `json:"target"`
	Args      Args           `json:"args,omitzero"`
	Actuator  map[string]any `json:"actuator,omitempty"`
	CommandID string         `json:"command_id,omitempty"`
}

// Args are a command's arguments. At most two of the three times are set.
type Args struct {
	StartTime         int64  `json:"start_time,omitzero"` // milliseconds since 1970
	StopTime          int64  `json:"stop_time,omitzero"`
	Duration          int64  `json:"duration,omitzero"` // milliseconds
	ResponseRequested string `json:"response_requested,omitempty"`
	Andon             *Own   `json:"x-andon,omitempty"`
}

// Own has the arguments that OpenC2 does not define.
type Own struct {
	ReviewBy int64  `json:"review_by,omitzero"` // milliseconds since 1970
	Reason   string `json:"reason,omitempty"`
	Entry    uint64 `json:"entry"` // number of the ledger entry
}

// Response is the response of an actuator (section 3.3.2).
type Response struct {
	Status     int            `json:"status"` // 102 accepted, 200 enforced, 500 refused
	StatusText string         `json:"status_text,omitempty"`
	Results    map[string]any `json:"results,omitempty"`
}

// Millis returns a time in milliseconds since 1970, as OpenC2 requires; 0 for the zero time.
func Millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

// Action returns the OpenC2 action for a correction: deny or allow for access; set for rates,
// clamps, filters and instructions; deny for uses and disabled features; restore for a pinned version; and
// for a stop contain if something keeps running or is only sealed, delete if something is
// destroyed, and stop otherwise.
func Action(c *correction.Correction) string {
	switch c.Action() {
	case correction.ActionAllowOnly:
		return "allow"
	case correction.ActionBlock, correction.ActionProhibit, correction.ActionDisable:
		return "deny"
	case correction.ActionLimit, correction.ActionClamp, correction.ActionFilter, correction.ActionInstruct:
		return "set"
	case correction.ActionPin:
		return "restore"
	}
	switch level := c.Level(); {
	case level <= 2, level == 5: // frozen, drained or sealed: not deleted
		return "contain"
	case level >= 6:
		return "delete"
	}
	return "stop"
}

// Apply returns the command that puts a correction in force.
func Apply(c *correction.Correction, entry uint64) Command {
	cmd := Command{
		Action:    Action(c),
		Target:    map[string]any{Namespace + ":correction": c},
		CommandID: CommandID(c.ID),
		Args: Args{StartTime: Millis(c.StartsAt), StopTime: Millis(c.ExpiresAt), ResponseRequested: "complete",
			Andon: &Own{Reason: c.Reason, Entry: entry}},
		Actuator: map[string]any{Namespace: map[string]any{}},
	}
	if cmd.Args.StartTime == 0 {
		cmd.Args.StartTime = Millis(c.AppliedAt)
	}
	return cmd
}

// Cancel returns the command that ends the command with this id.
func Cancel(id, reason string, entry uint64) Command {
	return Command{Action: "cancel", Target: map[string]any{"command": CommandID(id)}, CommandID: Derived(id, "cancel", entry),
		Args: Args{ResponseRequested: "complete", Andon: &Own{Reason: reason, Entry: entry}}, Actuator: map[string]any{Namespace: map[string]any{}}}
}

// Raise returns the command that raises a stop to a level that only custody can reach: contain
// for sealed weights, delete for destroyed ones.
func Raise(id, level, reason string, entry uint64) Command {
	c := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: level}}
	return Command{Action: Action(&c), Target: map[string]any{Namespace + ":correction": map[string]any{"id": id, "params": c.Params}}, CommandID: Derived(id, "raise", entry),
		Args: Args{ResponseRequested: "complete", Andon: &Own{Reason: reason, Entry: entry}}, Actuator: map[string]any{Namespace: map[string]any{}}}
}

// ChangeLevel returns the command that moves a stop between L2, L3 and L4.
func ChangeLevel(id, level, reason string, entry uint64) Command {
	command := Raise(id, level, reason, entry)
	command.Action = "update"
	command.CommandID = Derived(id, "update", entry)
	return command
}

// Update returns the command that changes when another command ends.
func Update(id, reason string, stop, review time.Time, entry uint64) Command {
	return Command{Action: "update", Target: map[string]any{"command": CommandID(id)}, CommandID: Derived(id, "update", entry),
		Args: Args{StopTime: Millis(stop), ResponseRequested: "complete", Andon: &Own{ReviewBy: Millis(review), Reason: reason, Entry: entry}}, Actuator: map[string]any{Namespace: map[string]any{}}}
}

// Share returns the command that changes what share of the subjects another command applies
// to.
func Share(id string, share float64, reason string, entry uint64) Command {
	return Command{Action: "update", Target: map[string]any{Namespace + ":correction": map[string]any{"id": id, "share": share}}, CommandID: Derived(id, "update", entry),
		Args: Args{ResponseRequested: "complete", Andon: &Own{Reason: reason, Entry: entry}}, Actuator: map[string]any{Namespace: map[string]any{}}}
}

// Except returns the command that sets the exceptions of another command.
func Except(id string, except *correction.Scope, reason string, entry uint64) Command {
	return Command{Action: "update", Target: map[string]any{Namespace + ":correction": map[string]any{"id": id, "except": except}}, CommandID: Derived(id, "update", entry),
		Args: Args{ResponseRequested: "complete", Andon: &Own{Reason: reason, Entry: entry}}, Actuator: map[string]any{Namespace: map[string]any{}}}
}

// TakeOut returns the command that takes users out of the scope of a correction.
func TakeOut(id string, users []string, reason string, entry uint64) Command {
	cmd := Except(id, nil, reason, entry)
	cmd.Target = map[string]any{Namespace + ":correction": map[string]any{"id": id, "users_out": users}}
	return cmd
}

// Derived returns the command_id of a command that changes another one.
func Derived(id, what string, entry uint64) string {
	return CommandID(id + "." + what + "." + strconv.FormatUint(entry, 10))
}

// CommandID turns a name into a command_id. If it is too long, a hash replaces the end.
func CommandID(name string) string {
	if len(name) <= MaxCommandID {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	return name[:MaxCommandID-17] + "-" + hex.EncodeToString(sum[:8])
}

// Request wraps a command in a message.
func Request(cmd Command, at time.Time, from string) Message {
	return Message{Content: cmd, ContentType: ContentType, MsgType: "command", RequestID: cmd.CommandID, Created: Millis(at), From: from}
}

// Acknowledge returns a message with a response.
func Acknowledge(id string, status int, text string, at time.Time, from string, results map[string]any) Message {
	return Message{Content: Response{Status: status, StatusText: text, Results: results}, ContentType: ContentType, MsgType: "response", Status: status, RequestID: CommandID(id), Created: Millis(at), From: from}
}
