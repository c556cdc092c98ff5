package wires

import (
	"cmp"
	"slices"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/openai"
)

// The headers with which callers name sessions. Of those that name a call's own session, the more
// specific come first.
const (
	andonSession    = iota // Andon's own, for any client
	codexThread            // Codex: the thread of the main agent or of a subagent
	opencodeSession        // opencode, and many other clients
	opencodeOwn            // opencode, to its own provider
	claudeSession          // Claude Code: the same for the main agent and its subagents
	codexSession
	opencodeAffinity
	codexSessionOld
	codexConversationOld
	openWebUIChat

	claudeAgent // a subagent; missing in calls of the main agent
	andonParent
	codexParent
	opencodeParent
	opencodeOwnParent
	claudeParentAgent // only where subagents are nested
	codexTurn         // a JSON object with the origin of a fork, and the only place where a search names its thread
	sessionHeaders
)

// sessionHeader returns which of these headers has this canonical name; -1 if none.
func sessionHeader(name string) int {
	switch name {
	case "Andon-Session":
		return andonSession
	case "Thread-Id":
		return codexThread
	case "X-Session-Id":
		return opencodeSession
	case "X-Opencode-Session-Id":
		return opencodeOwn
	case "X-Claude-Code-Session-Id":
		return claudeSession
	case "Session-Id":
		return codexSession
	case "X-Session-Affinity":
		return opencodeAffinity
	case "Session_id":
		return codexSessionOld
	case "Conversation_id":
		return codexConversationOld
	case "X-Openwebui-Chat-Id":
		return openWebUIChat
	case "X-Claude-Code-Agent-Id":
		return claudeAgent
	case "Andon-Parent-Session":
		return andonParent
	case "X-Codex-Parent-Thread-Id":
		return codexParent
	case "X-Parent-Session-Id":
		return opencodeParent
	case "X-Opencode-Parent-Session-Id":
		return opencodeOwnParent
	case "X-Claude-Code-Parent-Agent-Id":
		return claudeParentAgent
	case "X-Codex-Turn-Metadata":
		return codexTurn
	}
	return -1
}

// SessionHeaders holds the values of the headers of a request that name sessions.
type SessionHeaders [sessionHeaders][]string

// Read takes them from a request's headers, and reports whether there are any.
func (h *SessionHeaders) Read(header map[string][]string) (some bool) {
	for name, values := range header { // one pass is faster than a look-up for each name
		if i := sessionHeader(name); i >= 0 && len(values) > 0 {
			h[i], some = values, true
		}
	}
	return some
}

// Own returns the values of those that name the call's own session.
func (h *SessionHeaders) Own() [][]string { return h[:claudeAgent] }

func (h *SessionHeaders) first(i int) string {
	if len(h[i]) == 0 {
		return ""
	}
	return h[i][0]
}

// Link says that a session was started by another. Parent is "" if none is known.
type Link struct{ ID, Parent string }

// Lineage is what a call says about its sessions. Its strings may alias the request's body.
type Lineage struct {
	IDs   []string // the call's own sessions, the most specific first, then those that started them
	Links []Link
	Named bool // the call has a session of its own, and does not only name what it continues

	TeamName string // the one of IDs that a Claude Code agent also has in unrelated sessions; "" if there is none
}

// Lineage reads the sessions of a call. claimed are the ids of its own session that were found in
// the body and in Own.
//
// Ids of different clients, such as Andon's header and Codex's thread, are not linked: either may
// be the wider one. The call belongs to both.
func (h *SessionHeaders) Lineage(e *wire.Envelope, claimed []string) (l Lineage) {
	var parents []string
	own := func(id string) {
		if id != "" && !slices.Contains(l.IDs, id) {
			l.IDs = append(l.IDs, id)
		}
	}
	link := func(id, parent string) {
		if parent != "" && parent != id {
			if parents = append(parents, parent); id != "" {
				l.Links = append(l.Links, Link{id, parent})
			}
		}
	}
	own(h.first(andonSession))
	if agent := h.first(claudeAgent); agent != "" {
		// Agents of a team have the same id in every session.
		session := h.first(claudeSession)
		if session == "" && len(claimed) > 0 {
			session = claimed[0]
		}
		within := func(agent string) string {
			if agent == "" || session == "" {
				return cmp.Or(agent, session)
			}
			return session + "/" + agent
		}
		own(within(agent))
		link(within(agent), within(h.first(claudeParentAgent)))
		link(within(agent), agent) // a stop of the agent's bare id reaches it in every session
		if session != "" {
			l.TeamName = agent
		}
	}
	turn := h.first(codexTurn)
	thread := cmp.Or(h.first(codexThread), e.Thread, openai.ReadCodexTurn(turn, "thread_id"))
	own(thread)
	for _, values := range h.Own() {
		if len(values) > 0 {
			own(values[0])
		}
	}
	for _, id := range claimed {
		own(id)
	}
	previous := ""
	for _, s := range e.Session {
		switch kind, id, _ := strings.Cut(s, ":"); kind {
		case "conversation":
			own(id)
		case "response":
			previous = id
		}
	}
	self := ""
	if len(l.IDs) > 0 {
		self, l.Named = l.IDs[0], true
	}
	origin := openai.ReadCodexTurn(turn, openai.CodexForkOrigin) // A fork counts as started by its origin, so it shares its stop.
	if parent := cmp.Or(h.first(codexParent), e.ParentThread, origin); parent != "" {
		link(cmp.Or(thread, h.first(codexSession), self), parent)
	} else if thread != "" {
		link(thread, h.first(codexSession))
	}
	link(cmp.Or(h.first(opencodeSession), h.first(opencodeOwn), h.first(opencodeAffinity), self), cmp.Or(h.first(opencodeParent), h.first(opencodeOwnParent)))
	link(self, h.first(andonParent))
	link(self, previous)
	if self != "" && !slices.ContainsFunc(l.Links, func(k Link) bool { return k.ID == self }) {
		l.Links = append(l.Links, Link{ID: self})
	}
	for _, id := range parents {
		own(id)
	}
	return l
}
