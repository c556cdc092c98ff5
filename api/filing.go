package api

import (
	"time"

	"andon/plan"
)

// States of a filing.
const (
	FilingDraft       = "draft"
	FilingApproved    = "approved"
	FilingSent        = "sent"
	FilingNotRequired = "not_required"
)

// Filing is one report that a regime requires. Andon drafts it, and a person submits it.
type Filing struct {
	ID            string `json:"id"`                 // such as f-1
	Incident      string `json:"incident,omitempty"` // missing for a periodic summary
	Regime        string `json:"regime"`
	Law           string `json:"law,omitempty"` // the regime's name in a sentence, such as "the GDPR"
	Title         string `json:"title"`         // of the regime
	Source        string `json:"source"`        // the law or contract, and what is uncertain about it
	Checked       string `json:"checked"`       // the day on which this version of the regime was checked against its source
	Report        string `json:"report"`
	To            string `json:"to"`              // the recipient
	Owner         string `json:"owner,omitempty"` // the responsible team
	Applicability string `json:"applicability" enum:"undecided,yes,no"`
	State         string `json:"state" enum:"draft,approved,sent,not_required"`
	Exercise      bool   `json:"exercise,omitzero"`

	DueAt       time.Time `json:"due_at,omitzero"`    // missing if the report has no deadline
	DueFrom     string    `json:"due_from,omitempty"` // the name of the time from which the deadline counts
	Provisional bool      `json:"provisional"`        // that time is not recorded, so the deadline counts from the earliest sign of the incident
	Late        bool      `json:"late"`               // the filing is overdue, or was sent after its deadline

	Approval   string    `json:"approval,omitempty"` // the open request to finalize the filing
	Evidence   string    `json:"evidence,omitempty"` // the evidence that holds the approved document
	SHA256     string    `json:"sha256,omitempty"`   // of that evidence
	SentAt     time.Time `json:"sent_at,omitzero"`
	Reference  string    `json:"reference,omitempty"`   // the recipient's reference number
	Attachment string    `json:"attachment,omitempty"`  // the incident's attachment that holds the receipt
	Amends     string    `json:"amends,omitempty"`      // the sent filing that this one corrects
	ReplacedBy string    `json:"replaced_by,omitempty"` // the filing that takes its place, because incidents were merged

	AttachmentDeletedAt time.Time `json:"attachment_deleted_at,omitzero"` // when an operator or a retention rule deleted the receipt

	Fields  []FilingField `json:"fields,omitempty"`  // before redaction
	Trouble string        `json:"trouble,omitempty"` // why the fields cannot be read

	Public   bool     `json:"public,omitzero"`    // the recipient publishes the filing
	Warnings []string `json:"warnings,omitempty"` // until it is sent: the incident's corrections that are not verified, and what the disclosure check has found in a public filing
}

// DescribeReceipt returns the ID of the receipt's attachment, and says so if the file is gone.
func (f Filing) DescribeReceipt() string {
	if f.AttachmentDeletedAt.IsZero() {
		return f.Attachment
	}
	return f.Attachment + " (deleted on " + f.AttachmentDeletedAt.UTC().Format(time.DateOnly) + ")"
}

// Open reports whether the filing still has to be sent.
func (f Filing) Open() bool { return f.State == FilingDraft || f.State == FilingApproved }

// FilingField is one item of a filing.
type FilingField struct {
	Name     string `json:"name"`
	Label    string `json:"label"`
	Status   string `json:"status" enum:"filled,written,missing"` // filled from the record, written by a person, or missing
	Text     string `json:"text"`
	Required bool   `json:"required,omitzero"` // the filing cannot be finalized without this field

	Certainty  string   `json:"certainty,omitempty" enum:"known,estimated,unknown"` // of a time or a count that Andon has filled in
	CanConfirm bool     `json:"can_confirm,omitzero"`                               // the field has counts that you can confirm
	Notes      []string `json:"notes,omitempty"`                                    // what to write or check; the recipient never sees these
}

// FilingList lists filings, earliest deadline first.
type FilingList struct {
	Filings []Filing `json:"filings"`

	Possible []PossibleFiling `json:"possible,omitempty"` // unless only waiting filings are listed
	Harms    []string         `json:"harms,omitempty"`    // the known and suspected harms, if one incident's filings are listed

	OtherSteps []Step `json:"other_steps,omitempty"` // for one incident: a time that would start another deadline, and a field that quotes the reason just given
}

// PossibleFiling is a report that an open incident's harm may require, and that nobody has drafted or ruled out.
type PossibleFiling struct {
	Incident  string    `json:"incident"`
	Regime    string    `json:"regime"`
	Law       string    `json:"law"`                  // the regime's name in a sentence, such as "the GDPR"
	AppliesTo string    `json:"applies_to,omitempty"` // who has to report under that law
	To        string    `json:"to"`                   // the recipient
	DueAt     time.Time `json:"due_at,omitzero"`      // of the first report
	Deadline  string    `json:"deadline,omitempty"`   // the rule behind due_at, such as "72 hours after you became aware of the incident"
}

// FilingDocument is a filing as its recipient reads it.
type FilingDocument struct {
	ID       string            `json:"id"`
	Incident string            `json:"incident,omitempty"`
	Regime   string            `json:"regime"`
	Title    string            `json:"title"`
	Source   string            `json:"source"` // the legal basis
	Checked  string            `json:"checked"`
	Report   string            `json:"report"`
	To       string            `json:"to"`
	Date     string            `json:"date,omitempty"` // the day in UTC on which it was finalized, or today for a draft
	Amends   string            `json:"amends,omitempty"`
	Marks    []string          `json:"marks,omitempty" enum:"EXERCISE,DRAFT,UNREDACTED"`
	Fields   map[string]string `json:"fields"` // the text of each field, by name
}

// FilingText sets the text of a field.
type FilingText struct {
	Name string `json:"name"`
	Text string `json:"text"` // at most 200,000 bytes; an empty text restores what the record says

	Confirm bool `json:"confirm,omitzero"` // instead of a text: keep the counts that Andon has filled in, and report them as known
}

// FilingReceipt records that a filing was submitted, or adds its receipt later.
type FilingReceipt struct {
	At         time.Time `json:"at,omitzero"`          // when the filing was submitted; default: now
	Reference  string    `json:"reference,omitempty"`  // the recipient's reference number; at most 200 bytes
	Attachment string    `json:"attachment,omitempty"` // the ID of an attachment of the incident
}

// RegimeAnswer says whether a regime applies to an incident.
type RegimeAnswer struct {
	Answer string `json:"answer" enum:"yes,no,undecided"` // undecided only drafts the regime's filings, and needs no reason
	Reason string `json:"reason"`
}

// RegimeList has the built-in regimes and those of the plan. Only regimes that the plan lists have an owner.
type RegimeList struct {
	Regimes []plan.Regime `json:"regimes"`
}
