package sharedjob

import (
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/order"
)

// The kinds of jobs, as in the API.
const (
	Batch      = "batch"
	File       = "file"
	FineTuning = "fine_tuning_job"
	Background = "background_response"
	Response   = "response"
	Run        = "run"
	Media      = "media" // images and video that are generated in the background
	Session    = "realtime_session"
	Cache      = "cached_content"
)

const (
	day    = 24 * time.Hour
	maxAge = 30 * day
)

// IsShared reports whether gateways share a job now. Stored responses, caches and other files than those of batches
// are too many.
func IsShared(w *order.Work, now time.Time) bool {
	age := now.Sub(w.Created)
	switch w.Kind {
	case Response, Cache:
		return false
	case File:
		return len(w.Models) > 0 && !w.AnyModel && age < maxAge
	case Background, Session:
		return age < 2*day
	}
	return age < maxAge
}

// EstimateEnd returns the time after which a job is taken to be over, even if no gateway has seen it end.
func EstimateEnd(w *order.Work) time.Time {
	switch w.Kind {
	case FineTuning:
		return w.Created.Add(maxAge)
	case Batch:
		return w.Created.Add(3 * day)
	case Session:
		return w.Created.Add(3 * time.Hour)
	}
	return w.Created.Add(day)
}

// IsOver reports whether a job no longer runs.
func IsOver(w *order.Work) bool {
	return w.State != order.WorkRunning && w.State != order.WorkCancelling
}

// Replaces reports whether w is a later start of the job with the same ID, such as a fine-tuning job that was resumed.
func Replaces(w, known *order.Work) bool {
	return w.RequestID != known.RequestID && !w.Created.Before(known.Created)
}

// stateOrder is the order in which states follow each other. Some providers report a canceled job as ended.
var stateOrder = []string{order.WorkRunning, order.WorkCancelling, order.WorkKept, order.WorkEnded, order.WorkCancelled}

// Merge adds to a job what another party knows of its progress. Everyone can see a job end, but only its keeper can
// say why it is not canceled.
func Merge(into, from *order.Work, isFromKeeper bool) {
	lead := slices.Index(stateOrder, from.State) - slices.Index(stateOrder, into.State)
	if lead > 0 || lead == 0 && from.Changed.After(into.Changed) {
		into.State = from.State
		into.Status = from.Status
	}
	if into.Stop != order.StopCancelled && (isFromKeeper || from.Stop == order.StopCancelled) {
		into.Stop = from.Stop
		into.Correction = from.Correction
		into.Attempts = from.Attempts
		into.Error = from.Error
	}
	into.Changed = timex.Later(into.Changed, from.Changed)
	ConcludeStop(into)
}

// ConcludeStop ends the attempts to cancel a job if it is over.
func ConcludeStop(w *order.Work) {
	if !IsOver(w) || w.Stop == "" || w.Stop == order.StopCancelled {
		return
	}
	w.Error = ""
	w.Stop = order.StopEnded
	if w.State == order.WorkCancelled {
		w.Stop = order.StopCancelled
	}
}

// Matches reports whether a question asks for a job.
func Matches(q *order.WorksAsk, w *order.Work) bool {
	allows := func(wanted, value string) bool { return wanted == "" || wanted == value }
	return allows(q.State, w.State) && allows(q.Kind, w.Kind) && allows(q.Org, w.Org) && allows(q.Correction, w.Correction) &&
		(q.Model == "" || slices.Contains(w.Models, q.Model))
}

// Obstacle is a reason why a job that a correction refuses has not been canceled.
type Obstacle struct {
	Stop string // as in order.Work
	Why  string // a clause
}

// Obstacles lists all such reasons.
var Obstacles = []Obstacle{
	{order.StopFailing, "the provider refused, and Andon is retrying"},
	{order.StopPending, "the cancellation has not been sent yet"},
	{order.StopNoCall, "the provider has no API for canceling"},
	{order.StopCaller, "canceling requires the caller's own credential"},
	{order.StopUnknownModel, "the model is unknown and may be one that is still allowed"},
	{order.StopLostDetails, "the details that Andon needs were lost with a gateway"},
}
