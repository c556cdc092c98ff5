package alerts

import (
	"errors"
	"slices"
	"sync"
	"time"

	"andon/internal/domain/execution/delivery/slackapp"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
)

const (
	boardSuffix     = "-messages"
	maxCaseMessages = 200 // that are kept current; beyond that, the oldest is forgotten, closed cases first
)

// caseMessage is a Slack app's message about one case.
type caseMessage struct {
	Case    string             `json:"case"`
	ID      slackapp.MessageID `json:"id"`    // zero until Slack has accepted it
	Shown   string             `json:"shown"` // a digest of its content
	IsFinal bool               `json:"final"` // it shows a closed case, so it is checked only after an alert

	// A button holds only a random ID, which is "" while the message lacks that button.
	AcknowledgeButton string `json:"acknowledge_button"`
	ApplyButton       string `json:"apply_button"`
	Action            string `json:"action"` // a digest of the action that ApplyButton stands for

	Correction string `json:"correction"` // what a click has applied
	Note       string `json:"note"`       // who has taken the case, or how it has ended
	Label      string `json:"label"`      // what precedes the headline then

	checked time.Time // when it was last compared with its case
}

// board has the messages of one Slack app. It is stored, so that their buttons work under the next leader. If it is
// lost, those buttons are refused. It is safe for concurrent use.
type board struct {
	save func([]caseMessage)

	mu       sync.Mutex
	messages []caseMessage // oldest first

	// These have their own lock, so that the overview never waits for the store.
	troubleMu    sync.Mutex
	disconnected error
	unedited     error
	others       int // connections to the app that are not Andon's
}

func (c *Service) loadBoard(e *destination) *board {
	file := nameStateFile(e.Name, boardSuffix)
	b := &board{disconnected: errors.New("it is still connecting")}
	err := store.ReadJSON(c.Cfg.Store, file, &b.messages)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		c.Log.Error("cannot read which messages a Slack app has posted, so their buttons no longer work", "endpoint", e.Name, "error", err)
	}
	b.save = func(messages []caseMessage) {
		err := store.WriteJSON(c.Cfg.Store, file, messages)
		if err != nil && c.Complaints.First("Slack messages "+e.Name) {
			c.Log.Error("cannot save which messages a Slack app has posted, so their buttons may not work after a restart", "endpoint", e.Name, "error", err)
		}
	}
	return b
}

// hasCaseMessage reports whether an alert belongs to a message that the destination keeps current.
func (e *destination) hasCaseMessage(q *queued) bool {
	return e.board != nil && q.event == alertevent.Case && q.caseID != ""
}

func (b *board) findLocked(caseID string) *caseMessage {
	return slicesx.FindPointer(b.messages, func(m *caseMessage) bool { return m.Case == caseID })
}

// findOrAdd returns a copy of a case's message.
func (b *board) findOrAdd(caseID string) caseMessage {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m := b.findLocked(caseID); m != nil {
		return *m
	}
	if len(b.messages) >= maxCaseMessages {
		forgotten := max(0, slices.IndexFunc(b.messages, func(m caseMessage) bool { return m.IsFinal }))
		b.messages = slices.Delete(b.messages, forgotten, forgotten+1)
	}
	added := caseMessage{Case: caseID}
	b.messages = append(b.messages, added)
	return added
}

// change edits a case's message if there is one, and returns a copy. A changed message is the next to be checked.
func (b *board) change(caseID string, edit func(*caseMessage)) caseMessage {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.findLocked(caseID)
	if m == nil {
		return caseMessage{Case: caseID}
	}
	before := *m
	edit(m)
	if *m != before {
		m.checked = time.Time{}
		b.save(b.messages)
	}
	return *m
}

// noteAlert removes the note of a case's message, and has the message checked again.
func (b *board) noteAlert(caseID string) {
	b.change(caseID, func(m *caseMessage) {
		m.Note = ""
		m.Label = ""
		m.IsFinal = false
	})
}

// noteCorrection shows on a case's message the correction that has carried out its action.
func (b *board) noteCorrection(caseID, correctionID string) {
	b.change(caseID, func(m *caseMessage) {
		m.Correction = correctionID
		m.IsFinal = false
	})
}

// noteProgress shows on the messages of a problem's cases who has taken it, or how it has ended.
func (b *board) noteProgress(q *queued) {
	for caseID := range q.told.Episodes {
		b.change(caseID, func(m *caseMessage) {
			m.Note = q.remark
			m.Label = q.label
			m.IsFinal = false
			if q.isMarked { // The note may be about another case of the same upstream.
				m.Note = ""
			}
		})
	}
}

func (b *board) remove(caseID string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.messages = slices.DeleteFunc(b.messages, func(m caseMessage) bool { return m.Case == caseID })
	b.save(b.messages)
}

// findButton returns a copy of the message that has a button now.
func (b *board) findButton(id string) (m caseMessage, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m = slicesx.Find(b.messages, func(m caseMessage) bool { return m.AcknowledgeButton == id || m.ApplyButton == id })
	return m, id != "" && m.Case != ""
}

// takeUnchecked returns the posted message whose last check is the oldest, unless that was in this round.
func (b *board) takeUnchecked(round time.Time) (m caseMessage, found bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	due := slicesx.Filter(b.messages, func(m caseMessage) bool { return m.isPosted() && !m.IsFinal && m.checked.Before(round) })
	if len(due) == 0 {
		return m, false
	}
	m = slices.MinFunc(due, func(a, b caseMessage) int { return a.checked.Compare(b.checked) })
	b.findLocked(m.Case).checked = round
	return m, true
}

func (m *caseMessage) isPosted() bool { return m.ID.Timestamp != "" }

func (b *board) reportConnection(err error) {
	b.troubleMu.Lock()
	defer b.troubleMu.Unlock()
	b.disconnected = err
}

func (b *board) reportOthers(count int) {
	b.troubleMu.Lock()
	defer b.troubleMu.Unlock()
	b.others = count
}

func (b *board) reportEdit(err error) {
	b.troubleMu.Lock()
	defer b.troubleMu.Unlock()
	b.unedited = err
}

// describeAppTrouble completes the sentence "The Slack app …", or returns "" if nothing is wrong.
func (e *destination) describeAppTrouble() string {
	if e.board == nil {
		return ""
	}
	e.board.troubleMu.Lock()
	defer e.board.troubleMu.Unlock()
	switch {
	case e.board.disconnected != nil:
		return "cannot receive clicks, because " + e.board.disconnected.Error() + ". Andon keeps trying to connect"
	case e.board.unedited != nil:
		return "cannot keep its messages current, because " + e.board.unedited.Error()
	case e.board.others > 0:
		return "misses some clicks, because Slack also sends them to a connection that this installation does not hold. " +
			"Stop any other program that uses the app, or give each installation its own app"
	}
	return ""
}
