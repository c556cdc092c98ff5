package incident

import (
	"slices"
	"time"
)

// PartnerRequest says which partner is asked to stop which models. It never changes.
type PartnerRequest struct {
	Partner    string   `json:"partner"`
	Models     []string `json:"models"`     // the models or versions that the partner hosts
	Correction string   `json:"correction"` // the stop that caused the request
	Applied    uint64   `json:"applied"`    // the audit log entry that last applied that stop
}

// PartnerTask adds the task of getting a partner's confirmation. Only Andon writes it.
type PartnerTask struct {
	Request PartnerRequest `json:"request"`
	Text    string         `json:"text"`
	Owner   string         `json:"owner,omitempty"`
	Due     time.Time      `json:"due,omitzero"`
}

func (PartnerTask) kind() string { return "incident.partner_task" }

func (x PartnerTask) asChange() TaskChange {
	return TaskChange{Text: x.Text, Owner: x.Owner, Due: x.Due}
}

func (x PartnerTask) step(b *Book, in *Incident, m Meta) (func(), error) {
	add, err := x.asChange().step(b, in, m)
	if err != nil {
		return nil, err
	}
	return func() {
		add()
		in.Tasks[len(in.Tasks)-1].Request = &x.Request
	}, nil
}

func (x PartnerTask) describeForTimeline() Told { return x.asChange().describeForTimeline() }

// HeldTask is a task together with the incident that has it.
type HeldTask struct {
	Task
	Incident string
}

// ListPartnerTasks returns the partners' tasks of an incident and of those that were merged into it, oldest first.
func (b *Book) ListPartnerTasks(id string) (tasks []HeldTask) {
	for _, in := range b.Family(id) {
		for _, t := range in.Tasks {
			if t.Request != nil {
				tasks = append(tasks, HeldTask{t, in.ID})
			}
		}
	}
	slices.SortStableFunc(tasks, func(a, b HeldTask) int { return a.At.Compare(b.At) })
	return tasks
}

// updatesMergedTask reports whether a step changes an existing task of a merged incident. That stays possible, because
// such a task keeps the other incident from being closed.
func updatesMergedTask(in *Incident, step any) bool {
	change, isTask := step.(TaskChange)
	return isTask && change.ID != "" && in.MergedInto != ""
}
