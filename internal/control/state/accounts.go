package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/people"
	"andon/ledger"
	"andon/order"
)

// DiscloseFor is how long views of approvals note who created an account or gave it a role.
const DiscloseFor = 7 * 24 * time.Hour

// granted records who gave an operator a role that acts or decides.
type granted struct {
	by string
	at time.Time
}

func foldEnrolled(s *State, e ledger.Entry, b entry.EnrolledBody, _ *order.Order) (func(), error) {
	return s.replaceToken(b.ID, b.Token, e, func(op *Operator) { op.First = false })
}

// replaceToken replaces an operator's token, and ends their password, passkeys, sessions and API tokens.
func (s *State) replaceToken(id, token string, e ledger.Entry, change func(*Operator)) (func(), error) {
	old := s.Operators[id]
	hash, err := tokenHash(token)
	if err == nil && (!old.Active() || !old.Own() || s.Tokens[hash] != nil || s.People.Creds[hash] != nil) {
		err = api.ErrInconsistent
	}
	if err != nil {
		return nil, fmt.Errorf("the new token of operator %q is not valid: %w", id, err)
	}
	_, why, _ := strings.Cut(e.Type, ".")
	return func() {
		op := *old
		op.Token = hash
		op.Verifier, op.PasswordAt, op.Proved = "", time.Time{}, time.Time{}
		s.deletePasskeysOf(&op, e.At.UTC())
		delete(s.People.Slack, op.ID)
		change(&op)
		delete(s.Tokens, old.Token)
		s.Operators[op.ID], s.Tokens[hash] = &op, &op
		for _, k := range s.People.ByID {
			if k.Owner == op.ID && k.Ended.IsZero() {
				s.People.end(k, e.At.UTC(), why)
			}
		}
	}, nil
}

// Enrolled returns an error while the operator who created the account could still use it.
func (op *Operator) Enrolled() error {
	if !op.First {
		return nil
	}
	seen := op.By + ", who created the account,"
	if !op.readmitted.IsZero() {
		seen = "someone with access to the control plane's data folder"
	}
	p := api.NewProblem("not_enrolled", "Operator "+op.Name+" cannot take part in approvals yet, because "+seen+" has seen the account's token.")
	p.Hint = "Enroll to replace the token with one that only you know: andon operators enroll"
	return p
}

// Relationships notes relationships that should be disclosed with an answer of op: one of others
// created the account or gave it a role that acts or decides less than a week before, or it
// was given new credentials through the data folder. It returns "" if there is none. The note is part
// of the state, so its words must not change; api.NoteInWords rewords it for people.
func (s *State) Relationships(op *Operator, at time.Time, others ...string) string {
	note := s.grantedBy(op, at, others...)
	if op == nil || op.readmitted.IsZero() || at.Sub(op.readmitted) >= DiscloseFor {
		return note
	}
	return strings.TrimPrefix(note+", given new credentials through the data folder "+ago(at.Sub(op.readmitted))+" before", ", ")
}

func (s *State) grantedBy(op *Operator, at time.Time, others ...string) string {
	if op == nil {
		return ""
	}
	var said []string
	look := func(what string, g granted) {
		for _, o := range others {
			if since := at.Sub(g.at); o == g.by && o != op.ID && since < DiscloseFor {
				said = append(said, what+" "+s.NameOf(o)+" "+ago(since)+" before")
				return
			}
		}
	}
	if !op.Created.IsZero() {
		look("made by", granted{op.By, op.Created})
	}
	for _, g := range op.given {
		look("given a role by", g)
	}
	return strings.Join(said, ", ")
}

// RelationshipsWith is Kin for an answer to something that the operator asked has requested or applied.
// It also notes if op created that operator's account, as both may be one person.
func (s *State) RelationshipsWith(op *Operator, asked string, at time.Time, others ...string) string {
	var said []string
	if note := s.Relationships(op, at, append(others, asked)...); note != "" {
		said = append(said, note)
	}
	if op != nil {
		if note := s.grantedBy(s.Operators[asked], at, op.ID); note != "" {
			said = append(said, "let "+s.NameOf(asked)+" in: "+note)
		}
	}
	return strings.Join(said, ", ")
}

// ago formats a duration in words.
func ago(d time.Duration) string {
	d = max(d, 0)
	n, unit := int(d/(24*time.Hour)), "day"
	switch {
	case d < time.Minute:
		n, unit = int(d/time.Second), "second"
	case d < time.Hour:
		n, unit = int(d/time.Minute), "minute"
	case d < 48*time.Hour:
		n, unit = int(d/time.Hour), "hour"
	}
	if n != 1 {
		unit += "s"
	}
	return fmt.Sprintf("%d %s", n, unit)
}

// grows reports whether roles add one that acts or decides.
func grows(had, roles authority.Set) bool {
	return roles&^had&^authority.SetOf(authority.Viewer) != 0
}

// peopleEvents are about operators and their credentials.
var peopleEvents = []declared{
	slackLinked, slackUnlinked,
	&Event[entry.OperatorBody]{Type: entry.TypeOperator, Fold: foldOperator, Text: func(b entry.OperatorBody) string {
		return "operator " + b.ID + " (" + b.Name + ") was created as " + strings.Join(b.Names(), ", ")
	}},
	&Event[entry.OperatorBody]{Type: entry.TypeToken, Fold: foldOperator, Text: func(b entry.OperatorBody) string { return "operator " + b.ID + " received a new token" }},
	&Event[entry.RemovedOperatorBody]{Type: custody.TypeOpRemoved, Fold: foldOpRemoved, Tell: func(s *State, b entry.RemovedOperatorBody) incident.Told {
		return incident.Told{Text: "operator " + b.ID + " (" + AccountName(s, b.ID) + ") was deleted" + because(b.Reason), Refs: []string{b.ID}}
	}},
	&Event[entry.RolesBody]{Type: entry.TypeRoles, Fold: foldRoles, Text: func(b entry.RolesBody) string {
		return "operator " + b.ID + " now has the roles " + cmp.Or(strings.Join(b.Roles, ", "), "none") + because(b.Reason)
	}},
	&Event[entry.RenamedBody]{Type: entry.TypeRenamed, Fold: foldRenamed, Text: func(b entry.RenamedBody) string {
		return "operator " + b.ID + " was renamed to " + b.Name
	}},
	&Event[entry.PasswordBody]{Type: entry.TypePassword, Fold: foldPassword, Text: func(b entry.PasswordBody) string { return "operator " + b.ID + " set a password" }},
	&Event[entry.RemovedOperatorBody]{Type: entry.TypePasswordGone, Fold: foldPasswordGone, Text: func(b entry.RemovedOperatorBody) string {
		return "the password of operator " + b.ID + " was removed" + because(b.Reason)
	}},
	&Event[entry.PasskeyBody]{Type: entry.TypePasskey, Fold: foldPasskey, Text: func(b entry.PasskeyBody) string {
		return "operator " + b.Operator + " registered passkey " + b.ID + " (" + b.Name + ")"
	}},
	&Event[entry.PasskeyUsedBody]{Type: entry.TypePasskeyUsed, Fold: foldPasskeyUsed, Tell: func(s *State, b entry.PasskeyUsedBody) incident.Told {
		return s.tellAboutPasskey(b.ID, "was used")
	}},
	&Event[entry.RevokedBody]{Type: entry.TypePasskeyDeleted, Fold: foldPasskeyDeleted, Tell: func(s *State, b entry.RevokedBody) incident.Told {
		return s.tellAboutPasskey(b.ID, "was deleted"+because(b.Reason))
	}},
	&Event[entry.ProvedBody]{Type: entry.TypeProved, Fold: foldProved, Text: func(b entry.ProvedBody) string {
		return "operator " + b.ID + " verified their identity by " + b.Method
	}},
	&Event[entry.EnrolledBody]{Type: entry.TypeEnrolled, Fold: foldEnrolled, Text: func(b entry.EnrolledBody) string {
		return "operator " + b.ID + " enrolled and replaced their initial token"
	}},
	&Event[entry.ReadmittedBody]{Type: entry.TypeReadmitted, Fold: foldReadmitted,
		Text: func(b entry.ReadmittedBody) string {
			return "operator " + b.ID + " was given new credentials through the control plane's data folder"
		},
		Alert: func(s *State, _ ledger.Entry, b entry.ReadmittedBody) []Alert {
			return []Alert{{Event: alertevent.Alarm, Text: "The credentials of operator " + s.NameOf(b.ID) + " were reset by someone with access to the control plane's data folder. Check that this was intended.", Correction: b.ID, Alarm: true}}
		}},
	&Event[entry.APITokenBody]{Type: entry.TypeAPIToken, Fold: foldAPIToken,
		About: func(b entry.APITokenBody) Subject { return Subject{Credential: b.ID} },
		Text: func(b entry.APITokenBody) string {
			return "API token " + b.ID + " (" + b.Name + ") was created for operator " + b.Operator + until(b.ExpiresAt)
		}},
	&Event[entry.APIRevokedBody]{Type: entry.TypeAPIRevoked, Fold: foldAPIRevoked,
		About: func(b entry.APIRevokedBody) Subject { return Subject{Credential: b.ID} },
		Text:  func(b entry.APIRevokedBody) string { return "API token " + b.ID + " was revoked" + because(b.Reason) },
		Alert: func(s *State, e ledger.Entry, b entry.APIRevokedBody) []Alert {
			return s.revoked(e, "API token "+b.ID)
		}},
	&Event[entry.SessionBody]{Type: entry.TypeSession, Fold: foldSession,
		About: func(b entry.SessionBody) Subject { return Subject{Credential: b.ID} },
		Text:  func(b entry.SessionBody) string { return "operator " + b.Operator + " logged in (" + b.ID + ")" }},
	&Event[entry.SessionEndedBody]{Type: entry.TypeSessionEnded, Fold: foldSessionEnded,
		About: func(b entry.SessionEndedBody) Subject { return Subject{Credential: b.ID} },
		Text: func(b entry.SessionEndedBody) string {
			return "login session " + b.ID + " ended (" + strings.ReplaceAll(b.Why, "_", " ") + ")" + because(b.Reason)
		}},
}

func foldOperator(s *State, e ledger.Entry, b entry.OperatorBody, _ *order.Order) (func(), error) {
	old := s.Operators[b.ID]
	if (old != nil) != (e.Type == entry.TypeToken) {
		return nil, fmt.Errorf("operator %q is created twice or does not exist: %w", b.ID, api.ErrInconsistent)
	}
	op := &Operator{ID: b.ID, Name: b.Name, Created: e.At.UTC(), By: e.Actor}
	var err error
	if old != nil {
		*op = *old
		op.Proved = time.Time{} // the old token's step-up does not count for the new one
	} else {
		if op.Roles, err = authority.ParseRoles(b.Names()...); err != nil {
			return nil, fmt.Errorf("the roles of operator %q are not valid: %w", b.ID, err)
		}
		op.Tenures = op.Tenures.Begin(op.Roles, e.At.UTC())
		op.Subject, op.First = b.Subject, b.Enrol
	}
	if b.Subject == "" || old != nil {
		if op.Token, err = tokenHash(b.Token); err != nil {
			return nil, fmt.Errorf("the token of operator %q is not valid: %w", b.ID, err)
		}
	} else if b.Token != "" || s.People.Subjects[b.Subject] != "" {
		return nil, fmt.Errorf("single sign-on operator %q has a token or a duplicate identity: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		if old != nil {
			delete(s.Tokens, old.Token)
		} else {
			s.OperatorList = append(s.OperatorList, op.ID)
		}
		s.Operators[op.ID] = op
		if op.Subject != "" {
			s.People.make()
			s.People.Subjects[op.Subject] = op.ID
		} else {
			s.Tokens[op.Token] = op
		}
		s.NOperators = max(s.NOperators, Number(op.ID, "op-"))
	}, nil
}

// make allocates the maps when they are first needed.
func (p *peopleState) make() {
	if p.ByID == nil {
		p.Creds, p.ByID, p.Subjects = map[[sha256.Size]byte]*Credential{}, map[string]*Credential{}, map[string]string{}
	}
}

func tokenHash(text string) (out [sha256.Size]byte, err error) {
	if n, err := hex.Decode(out[:], []byte(text[:min(len(text), 2*len(out))])); err != nil || n != len(out) || len(text) != 2*len(out) {
		return out, fmt.Errorf("the token hash is not a SHA-256 hash: %w", api.ErrInconsistent)
	}
	return out, nil
}

func foldOpRemoved(s *State, e ledger.Entry, b entry.RemovedOperatorBody, _ *order.Order) (func(), error) {
	op := s.Operators[b.ID]
	if !op.Active() {
		return nil, fmt.Errorf("operator %q does not exist: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		op.Removed = e.At.UTC()
		op.Tenures = op.Tenures.Begin(0, e.At.UTC())
		delete(s.Tokens, op.Token)
		delete(s.People.Slack, op.ID)
		s.deletePasskeysOf(op, e.At.UTC())
		for _, k := range s.People.ByID {
			if k.Owner == op.ID && k.Ended.IsZero() {
				s.People.end(k, e.At.UTC(), "removed")
			}
		}
	}, nil
}

func foldRoles(s *State, e ledger.Entry, b entry.RolesBody, _ *order.Order) (func(), error) {
	op := s.Operators[b.ID]
	if !op.Active() {
		return nil, fmt.Errorf("operator %q does not exist: %w", b.ID, api.ErrInconsistent)
	}
	var roles authority.Set
	var err error
	if len(b.Roles) > 0 {
		if roles, err = authority.ParseRoles(b.Roles...); err != nil {
			return nil, fmt.Errorf("the roles of operator %q are not valid: %w", b.ID, err)
		}
	}
	return func() {
		if grows(op.Roles, roles) {
			op.given = append(op.given, granted{e.Actor, e.At.UTC()})
		}
		op.Roles, op.Tenures = roles, op.Tenures.Begin(roles, e.At.UTC())
	}, nil
}

func foldRenamed(s *State, _ ledger.Entry, b entry.RenamedBody, _ *order.Order) (func(), error) {
	old := s.Operators[b.ID]
	if !old.Active() || old.Own() || b.Name == "" {
		return nil, fmt.Errorf("cannot rename operator %q: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		op := *old // Requests may read the old name without the lock.
		op.Name = b.Name
		s.Operators[op.ID] = &op
	}, nil
}

func foldPassword(s *State, e ledger.Entry, b entry.PasswordBody, _ *order.Order) (func(), error) {
	op := s.Operators[b.ID]
	if !op.Active() || !op.Own() || b.Verifier == "" || len(b.Verifier) > entry.MaxVerifierLength {
		return nil, fmt.Errorf("cannot set the password of operator %q: %w", b.ID, api.ErrInconsistent)
	}
	return func() { op.Verifier, op.PasswordAt = b.Verifier, e.At.UTC() }, nil
}

func foldPasswordGone(s *State, e ledger.Entry, b entry.RemovedOperatorBody, _ *order.Order) (func(), error) {
	op := s.Operators[b.ID]
	if !op.Active() || op.Verifier == "" {
		return nil, fmt.Errorf("operator %q has no password to remove: %w", b.ID, api.ErrInconsistent)
	}
	return func() { op.Verifier, op.PasswordAt, op.Proved = "", time.Time{}, time.Time{} }, nil
}

func foldProved(s *State, e ledger.Entry, b entry.ProvedBody, _ *order.Order) (func(), error) {
	op, k := s.Operators[b.ID], s.People.ByID[b.Credential]
	if !op.Active() || b.Credential != b.ID && (k == nil || k.Kind != entry.KindSession || k.Owner != b.ID) {
		return nil, fmt.Errorf("operator %q cannot verify their identity with credential %q: %w", b.ID, b.Credential, api.ErrInconsistent)
	}
	return func() {
		if k == nil {
			op.Proved = e.At.UTC()
		} else {
			k.Proved = e.At.UTC()
		}
	}, nil
}

func foldAPIToken(s *State, e ledger.Entry, b entry.APITokenBody, _ *order.Order) (func(), error) {
	k := &Credential{ID: b.ID, Kind: entry.KindAPI, Owner: b.Operator, Name: b.Name, Scopes: people.Scopes(b.Scopes), Made: e.At.UTC(), By: e.Actor, Expires: b.ExpiresAt.UTC()}
	var err error
	if k.Roles, err = authority.ParseRoles(b.Roles...); err != nil {
		return nil, fmt.Errorf("the roles of API token %q are not valid: %w", b.ID, err)
	}
	if op := s.Operators[b.Operator]; op != nil {
		k.Lent = k.Roles &^ op.Roles // always empty in ledgers of earlier releases
	}
	if len(b.Scopes) == 0 || b.ExpiresAt.IsZero() {
		return nil, fmt.Errorf("API token %q has no scopes or no expiry: %w", b.ID, api.ErrInconsistent)
	}
	return s.foldCredential(k, b.Token, func() {
		s.People.TokenList = append(s.People.TokenList, k.ID)
		s.People.NTokens = max(s.People.NTokens, Number(k.ID, "t-"))
	})
}

func foldSession(s *State, e ledger.Entry, b entry.SessionBody, _ *order.Order) (func(), error) {
	if b.ExpiresAt.IsZero() {
		return nil, fmt.Errorf("login session %q has no expiry: %w", b.ID, api.ErrInconsistent)
	}
	k := &Credential{ID: b.ID, Kind: entry.KindSession, Owner: b.Operator, Roles: authority.All, Method: b.Method, Made: e.At.UTC(), Expires: b.ExpiresAt.UTC(), Proved: b.ProvedAt.UTC()}
	return s.foldCredential(k, b.Token, func() {
		s.People.NSessions = max(s.People.NSessions, Number(k.ID, "s-"))
		if k.Method == entry.MethodIssuer {
			s.renewSlackLink(k.Owner, k.Made)
		}
	})
}

func (s *State) foldCredential(k *Credential, hash string, then func()) (func(), error) {
	var err error
	if k.Hash, err = tokenHash(hash); err != nil {
		return nil, fmt.Errorf("%s %q: %w", k.Kind, k.ID, err)
	}
	if k.ID == "" || s.People.ByID[k.ID] != nil || s.People.Creds[k.Hash] != nil || s.Tokens[k.Hash] != nil || !s.Operators[k.Owner].Active() {
		return nil, fmt.Errorf("%s credential %q is a duplicate, or its operator %q is not active: %w", k.Kind, k.ID, k.Owner, api.ErrInconsistent)
	}
	return func() {
		s.People.make()
		s.People.ByID[k.ID], s.People.Creds[k.Hash] = k, k
		then()
	}, nil
}

func foldAPIRevoked(s *State, e ledger.Entry, b entry.APIRevokedBody, _ *order.Order) (func(), error) {
	k := s.People.ByID[b.ID]
	if k == nil || k.Kind != entry.KindAPI || !k.Ended.IsZero() {
		return nil, fmt.Errorf("API token %q is not active: %w", b.ID, api.ErrInconsistent)
	}
	return func() { s.People.end(k, e.At.UTC(), "revoked") }, nil
}

func foldSessionEnded(s *State, e ledger.Entry, b entry.SessionEndedBody, _ *order.Order) (func(), error) {
	k := s.People.ByID[b.ID]
	if k == nil || k.Kind != entry.KindSession {
		return nil, fmt.Errorf("login session %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() { s.People.end(k, e.At.UTC(), b.Why) }, nil
}

// end ends a credential. Sessions are removed from the state; API tokens stay in the list.
// The old value is not changed, since requests hold pointers to it.
func (p *peopleState) end(k *Credential, at time.Time, why string) {
	delete(p.Creds, k.Hash)
	if k.Kind == entry.KindSession {
		delete(p.ByID, k.ID)
		return
	}
	ended := *k
	ended.Ended, ended.Why = at, why
	p.ByID[k.ID] = &ended
}

func foldReadmitted(s *State, e ledger.Entry, b entry.ReadmittedBody, _ *order.Order) (func(), error) {
	return s.replaceToken(b.ID, b.Token, e, func(op *Operator) { op.First, op.readmitted = true, e.At.UTC() })
}
