package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Note is a text on the timeline. A text with personal data is stored outside the entry, which
// then has only a commitment to it: see package ledger.
type Note struct {
	Text       string   `json:"text,omitempty"`
	Commitment string   `json:"commitment,omitempty"` // of a text that is stored separately
	Personal   bool     `json:"personal,omitzero"`    // the text has personal data
	Refs       []string `json:"refs,omitempty"`       // what it is based on: c-5, a-1, entry 17, a URL
	Marking    *Marking `json:"marking,omitempty"`    // in addition to that of the incident

	HappenedAt time.Time `json:"happened_at,omitzero"` // of what it tells about; default: when it was written
}

func (Note) kind() string { return "incident.note" }

const maxRefs = 50

func (x Note) step(_ *Book, in *Incident, m Meta) (func(), error) {
	if x.Commitment == "" {
		if err := text("text", x.Text, MaxText); err != nil {
			return nil, err
		}
	} else if x.Text != "" || !x.Personal {
		return nil, wrong("commitment", "A note can have a commitment (a hash that replaces its text) only if it is marked as personal and has no text.")
	}
	if err := optional("commitment", x.Commitment, MaxName); err != nil {
		return nil, err
	}
	if err := lines("refs", x.Refs, maxRefs, 2000); err != nil {
		return nil, err
	}
	if err := x.Marking.check("marking"); err != nil {
		return nil, err
	}
	return func() { in.mark(m.Seq, x.Marking, m.Actor) }, nil
}

// now refuses a note about the future.
func (x Note) now(_ *Book, _ *Incident, m Meta, _ func(*Incident) Facts) error {
	if x.HappenedAt.After(m.At.Add(maxAhead)) {
		return wrong("happened_at", fmt.Sprintf("The note's time %s is in the future. Use a time before %s.", x.HappenedAt.UTC().Format(time.RFC3339), m.At.UTC().Format(time.RFC3339)))
	}
	return nil
}

// Hypothesis is a possible cause of an incident.
type Hypothesis struct {
	ID         string     `json:"id"`
	Text       string     `json:"text"`
	Confidence float64    `json:"confidence"` // 0 to 1
	Words      string     `json:"words"`      // the confidence in words
	Status     string     `json:"status"`     // open, confirmed, refuted, set_aside
	For        []Evidence `json:"for,omitempty"`
	Against    []Evidence `json:"against,omitempty"`
	By         string     `json:"by"`
	At         time.Time  `json:"at"`
	ChangedAt  time.Time  `json:"changed_at"`
}

// Evidence speaks for or against a hypothesis.
type Evidence struct {
	Ref  string    `json:"ref,omitempty"` // an attachment, a correction, an entry, a URL
	Text string    `json:"text"`
	By   string    `json:"by,omitempty"` // set by the control plane
	At   time.Time `json:"at,omitzero"`  // set by the control plane
}

var hypothesisStatuses = []string{"open", "confirmed", "refuted", "set_aside"}

// ConfidenceWords maps ranges of confidence to the words that intelligence analysts use for
// them (ICD 203).
var ConfidenceWords = []struct {
	UpTo float64
	Word string
}{{.05, "almost no chance"}, {.2, "very unlikely"}, {.45, "unlikely"}, {.55, "roughly even chance"}, {.8, "likely"}, {.95, "very likely"}, {1, "almost certain"}}

// Words returns the words for a confidence.
func Words(confidence float64) string {
	for _, w := range ConfidenceWords {
		if confidence <= w.UpTo {
			return w.Word
		}
	}
	return ConfidenceWords[len(ConfidenceWords)-1].Word
}

// HypothesisChange adds or changes a hypothesis.
type HypothesisChange struct {
	ID         string     `json:"id,omitempty"` // missing: a new one
	Text       string     `json:"text,omitempty"`
	Confidence *float64   `json:"confidence,omitempty"`
	Status     string     `json:"status,omitempty"`
	For        []Evidence `json:"for,omitempty"`     // evidence to add
	Against    []Evidence `json:"against,omitempty"` // evidence to add
	Reason     string     `json:"reason,omitempty"`  // required to change confidence or status
}

func (HypothesisChange) kind() string { return "incident.hypothesis" }

const (
	maxHypotheses = 100
	maxEvidence   = 200 // pieces of evidence on each side of a hypothesis
	maxClaim      = 1000
)

func (x HypothesisChange) step(_ *Book, in *Incident, m Meta) (func(), error) {
	h, at, err := x.target(in, m)
	if err != nil {
		return nil, err
	}
	if x.Text != "" || x.ID == "" {
		if err := line("text", x.Text, maxClaim); err != nil {
			return nil, err
		}
		h.Text = x.Text
	}
	changed := false
	if x.Confidence != nil {
		if !(*x.Confidence >= 0 && *x.Confidence <= 1) {
			return nil, wrong("confidence", fmt.Sprintf("A hypothesis cannot have a confidence of %v. Use a number from 0 to 1.", *x.Confidence))
		}
		changed, h.Confidence = h.Confidence != *x.Confidence, *x.Confidence
	}
	if x.Status != "" {
		if err := oneOf("status", x.Status, hypothesisStatuses); err != nil {
			return nil, err
		}
		changed, h.Status = changed || h.Status != x.Status, x.Status
	}
	if x.ID != "" && changed || x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	if h.For, err = withEvidence(h.ID, "for", h.For, x.For, m); err != nil {
		return nil, err
	}
	if h.Against, err = withEvidence(h.ID, "against", h.Against, x.Against, m); err != nil {
		return nil, err
	}
	h.Words, h.ChangedAt = Words(h.Confidence), m.At
	return func() {
		if at == len(in.Hypotheses) {
			in.Hypotheses = append(in.Hypotheses, h)
		} else {
			in.Hypotheses = slices.Clone(in.Hypotheses)
			in.Hypotheses[at] = h
		}
	}, nil
}

// target returns a copy of the hypothesis to change, or a new one, and its position in the incident.
func (x HypothesisChange) target(in *Incident, m Meta) (Hypothesis, int, error) {
	if x.ID != "" {
		at := slices.IndexFunc(in.Hypotheses, func(h Hypothesis) bool { return h.ID == x.ID })
		if at < 0 {
			return Hypothesis{}, 0, &Error{Code: CodeNotFound, Field: "id", Detail: "Incident " + in.ID + " has no hypothesis " + words.QuoteInput(x.ID) + ". Check the ID."}
		}
		return in.Hypotheses[at], at, nil
	}
	at := len(in.Hypotheses)
	if at >= maxHypotheses {
		return Hypothesis{}, 0, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s has reached the limit of %d hypotheses. Update an existing hypothesis instead.", in.ID, maxHypotheses)}
	}
	return Hypothesis{ID: fmt.Sprintf("h-%d", at+1), Confidence: .5, Status: "open", By: m.Actor, At: m.At}, at, nil
}

// withEvidence returns one side of the hypothesis id with more evidence. It does not write to list.
func withEvidence(id, side string, list, more []Evidence, m Meta) ([]Evidence, error) {
	for i, e := range more {
		f := fmt.Sprintf("%s[%d].", side, i)
		if e.By != "" || !e.At.IsZero() {
			return nil, wrong(f+"by", "Andon records who added evidence and when. Omit the fields \"by\" and \"at\".")
		}
		if err := line(f+"text", e.Text, maxClaim); err != nil {
			return nil, err
		}
		if err := optional(f+"ref", e.Ref, 2000); err != nil {
			return nil, err
		}
		e.By, e.At = m.Actor, m.At
		list = append(slices.Clip(list), e)
	}
	if len(list) > maxEvidence {
		return nil, &Error{Code: CodeFull, Field: side, Detail: fmt.Sprintf("Hypothesis %s has reached the limit of %d pieces of evidence. Add a note instead.", id, maxEvidence)}
	}
	return list, nil
}

// The states of a task.
const (
	TaskOpen    = "open"
	TaskDone    = "done"
	TaskDropped = "dropped"
)

// Task is something that has to be done before an incident can be closed.
type Task struct {
	ID     string    `json:"id"`
	Text   string    `json:"text"`
	Owner  string    `json:"owner,omitempty"` // operator or team
	Due    time.Time `json:"due,omitzero"`
	Status string    `json:"status"`
	By     string    `json:"by"`
	At     time.Time `json:"at"`

	Filing string `json:"filing,omitempty"` // the filing that it stands for, which has the deadline

	Request *PartnerRequest `json:"request,omitempty"` // the request to a partner whose confirmation it awaits
}

// SetFilingTask adds the task of a filing, or sets its status.
func (in *Incident) SetFilingTask(task Task) {
	if i := slices.IndexFunc(in.Tasks, func(t Task) bool { return t.Filing == task.Filing }); i >= 0 {
		in.Tasks[i].Status = task.Status
		return
	}
	task.ID = fmt.Sprintf("k-%d", len(in.Tasks)+1)
	in.Tasks = append(in.Tasks, task)
}

// TaskChange adds or changes a task.
type TaskChange struct {
	ID     string    `json:"id,omitempty"` // missing: a new one
	Text   string    `json:"text,omitempty"`
	Owner  string    `json:"owner,omitempty"`
	Due    time.Time `json:"due,omitzero"`
	Status string    `json:"status,omitempty"`
	Reason string    `json:"reason,omitempty"` // required to drop a task
}

func (TaskChange) kind() string { return "incident.task" }

const maxTasks = 1000

func (x TaskChange) step(_ *Book, in *Incident, m Meta) (func(), error) {
	t, at := Task{ID: fmt.Sprintf("k-%d", len(in.Tasks)+1), Status: TaskOpen, By: m.Actor, At: m.At}, len(in.Tasks)
	if x.ID != "" {
		if at = slices.IndexFunc(in.Tasks, func(t Task) bool { return t.ID == x.ID }); at < 0 {
			return nil, &Error{Code: CodeNotFound, Field: "id", Detail: "Incident " + in.ID + " has no task " + words.QuoteInput(x.ID) + ". Check the ID."}
		}
		t = in.Tasks[at]
	} else if at >= maxTasks {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s has reached the limit of %d tasks. Update an existing task instead.", in.ID, maxTasks)}
	}
	if x.Text != "" || x.ID == "" {
		if err := line("text", x.Text, maxClaim); err != nil {
			return nil, err
		}
		t.Text = x.Text
	}
	if err := optional("owner", x.Owner, MaxName); err != nil {
		return nil, err
	}
	t.Owner = cmp.Or(x.Owner, t.Owner)
	if !x.Due.IsZero() {
		t.Due = x.Due.UTC()
	}
	if x.Status != "" {
		if err := oneOf("status", x.Status, []string{TaskOpen, TaskDone, TaskDropped}); err != nil {
			return nil, err
		}
		t.Status = x.Status
	}
	if x.Status == TaskDropped || x.Reason != "" {
		if err := text("reason", x.Reason, MaxReason); err != nil {
			return nil, err
		}
	}
	return func() {
		if at == len(in.Tasks) {
			in.Tasks = append(in.Tasks, t)
		} else {
			in.Tasks[at] = t
		}
	}, nil
}

// done reports whether the task has this status.
func (x TaskChange) done(_ *Book, in *Incident) bool {
	return x.ID != "" && x == TaskChange{ID: x.ID, Status: x.Status} && slices.ContainsFunc(in.Tasks, func(t Task) bool { return t.ID == x.ID && t.Status == x.Status })
}

// Limits of attachments.
const (
	MaxAttachment  = 25 << 20 // bytes of one attachment
	MaxAttached    = 1 << 30  // bytes of all attachments of an incident
	maxAttachments = 1000
)

// Attachment is a file that belongs to an incident. Its content is stored elsewhere, by its
// digest.
type Attachment struct {
	ID        string    `json:"id"`
	Name      string    `json:"name"`
	Media     string    `json:"media_type"` // determined from the content
	Size      int64     `json:"size"`
	SHA256    string    `json:"sha256"`
	By        string    `json:"by"`
	At        time.Time `json:"at"`
	Entry     uint64    `json:"entry"`
	RemovedAt time.Time `json:"removed_at,omitzero"`
	RemovedBy string    `json:"removed_by,omitempty"`
	Under     string    `json:"erased_under,omitempty"` // the retention rule that removed it, as text
}

// Attached adds a file.
type Attached struct {
	Name    string   `json:"name"`
	Media   string   `json:"media_type"`
	Size    int64    `json:"size"`
	SHA256  string   `json:"sha256"`
	Text    string   `json:"text,omitempty"`
	Marking *Marking `json:"marking,omitempty"`
}

func (Attached) kind() string { return "incident.attached" }

func (x Attached) step(b *Book, in *Incident, m Meta) (func(), error) {
	if err := line("name", x.Name, MaxTitle); err != nil {
		return nil, err
	}
	if strings.ContainsAny(x.Name, `/\`) || strings.HasPrefix(x.Name, ".") {
		return nil, wrong("name", words.QuoteInput(x.Name)+" is not a valid attachment name. Use a file name without slashes or a leading dot.")
	}
	if err := optional("text", x.Text, MaxReason); err != nil {
		return nil, err
	}
	if err := x.Marking.check("marking"); err != nil {
		return nil, err
	}
	if strings.Trim(x.SHA256, "0123456789abcdef") != "" || len(x.SHA256) != 64 {
		return nil, wrong("sha256", "The attachment's SHA-256 hash must be 64 lower-case hexadecimal digits.")
	}
	if !Keeps(x.Media) {
		return nil, wrong("media_type", words.QuoteInput(x.Media)+" is not an accepted media type for attachments.", MediaTypes()...).WithValue(x.Media)
	}
	if x.Size < 1 || x.Size > MaxAttachment {
		return nil, wrong("size", fmt.Sprintf("The file has %d bytes, but an attachment must have between 1 and %d.", x.Size, MaxAttachment))
	}
	if in.stored+x.Size > MaxAttached || len(in.Attachments) >= maxAttachments {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s has no room for this attachment. It has %d files totaling %d bytes, and the limits are %d files and %d bytes.", in.ID, len(in.Attachments), in.stored, maxAttachments, MaxAttached)}
	}
	return func() {
		b.current.withFiles = addPosition(b.current.withFiles, in.position)
		in.Attachments = append(in.Attachments, Attachment{ID: fmt.Sprintf("a-%d", len(in.Attachments)+1), Name: x.Name, Media: x.Media, Size: x.Size, SHA256: x.SHA256,
			By: m.Actor, At: m.At, Entry: m.Seq})
		in.stored += x.Size
		in.mark(m.Seq, x.Marking, m.Actor)
	}, nil
}

// Detached removes a file. The timeline still shows that it existed.
type Detached struct {
	Attachment string `json:"attachment"`
	Reason     string `json:"reason"`
}

func (Detached) kind() string { return "incident.detached" }

func (x Detached) step(_ *Book, in *Incident, m Meta) (func(), error) {
	a := in.Attachment(x.Attachment)
	if a == nil {
		return nil, &Error{Code: CodeNotFound, Detail: "Incident " + in.ID + " has no attachment " + words.QuoteInput(x.Attachment) + ". Check the ID."}
	}
	if !a.RemovedAt.IsZero() {
		return nil, &Error{Code: CodeState, Detail: "Attachment " + x.Attachment + " has already been deleted."}
	}
	if err := text("reason", x.Reason, MaxReason); err != nil {
		return nil, err
	}
	return func() {
		a.RemovedAt, a.RemovedBy = m.At, m.Actor
		in.stored -= a.Size
	}, nil
}

// Expired removes a file whose retention time is over. under describes the retention rule. It
// does nothing if there is no such file. It also applies to merged and closed incidents, since
// it is not a change by an operator.
func (b *Book) Expired(id, attachment, under string, m Meta) {
	in := paged.Get(&b.incidents, id)
	if in == nil {
		return
	}
	if a := in.Attachment(attachment); a != nil && a.RemovedAt.IsZero() {
		a.RemovedAt, a.RemovedBy, a.Under = m.At, m.Actor, under
		in.stored -= a.Size
	}
}

// Attachment returns the file with this id, or nil.
func (in *Incident) Attachment(id string) *Attachment {
	return slicesx.FindPointer(in.Attachments, func(a *Attachment) bool { return a.ID == id })
}

// Holds reports whether any attachment that is not removed has this content.
func (b *Book) Holds(sha256 string) bool {
	for _, in := range b.WithFiles() {
		for i := range in.Attachments {
			if a := &in.Attachments[i]; a.SHA256 == sha256 && a.RemovedAt.IsZero() {
				return true
			}
		}
	}
	return false
}

// CheckText validates the text of a note before it is stored separately.
func (x *Note) CheckText() error { return text("text", x.Text, MaxText) }

// ListConfirmedHypotheses returns the texts of the hypotheses that were confirmed.
func (in *Incident) ListConfirmedHypotheses() (texts []string) {
	for _, hypothesis := range in.Hypotheses {
		if hypothesis.Status == "confirmed" {
			texts = append(texts, hypothesis.Text)
		}
	}
	return texts
}
