// Package ratings takes the ratings that applications send to a gateway. It does not know whether a rated request
// exists, or whose it is. The control plane checks that.
package ratings

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/rating"
	"andon/internal/wire"
)

// Path is where applications send ratings.
const Path = "/andon/ratings"

// Limits on the ratings in one window.
const (
	window     = 10 * time.Second
	maxOfKey   = 25_000
	maxInTotal = 75_000
)

// Caller is the sender of a request. Every field is verified.
type Caller struct{ Org, Key, User string }

// Service takes ratings. Its zero value is ready, and safe for concurrent use.
type Service struct {
	mu        sync.Mutex // No request for a model takes it.
	windowEnd time.Time
	counts    map[Caller]int
	total     int
}

// Serve answers a request, and passes each rating to send, which reports whether it had room. If Serve returns a
// problem, it has written nothing but headers.
func (s *Service) Serve(w http.ResponseWriter, r *http.Request, from Caller, send func(rating.Rating) bool) *wire.Problem {
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		return &wire.Problem{Status: http.StatusMethodNotAllowed, Code: "method_not_allowed", Title: "Method not allowed",
			Detail: "This endpoint accepts only POST requests."}
	}
	all, wrong := readRatings(w, r)
	if wrong != "" {
		return &wire.Problem{Status: http.StatusBadRequest, Code: "invalid_rating", Title: "Invalid rating", Detail: wrong}
	}
	if wait := s.countRatings(from, len(all), time.Now()); wait > 0 {
		return refuseFlood(wait, fmt.Sprintf("This gateway accepts at most %d ratings from one API key in %s.", maxOfKey, window))
	}
	for _, one := range all {
		if !send(one) {
			return refuseFlood(time.Second, "This gateway has more ratings than it can pass on.")
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusAccepted)
	_ = json.MarshalWrite(w, rating.Accepted{Accepted: len(all)}) // The caller may have left.
	return nil
}

func readRatings(w http.ResponseWriter, r *http.Request) (all []rating.Rating, wrong string) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(window)) // Not every server has deadlines.
	var body rating.Ratings
	if json.UnmarshalRead(http.MaxBytesReader(w, r.Body, rating.MaxBodyBytes), &body, json.RejectUnknownMembers(true)) != nil {
		return nil, `The body is not a rating. Send at most 512 KiB of JSON, such as {"request": ID, "rating": "bad"} or {"ratings": [...]}. The only other field is "name".`
	}
	all, wrong = body.List()
	if slices.ContainsFunc(all, func(r rating.Rating) bool { return r.Name == mark.ReportName }) {
		return nil, `The name "report" is reserved for the reports that operators get. Use another name.`
	}
	return all, wrong
}

func refuseFlood(wait time.Duration, detail string) *wire.Problem {
	return &wire.Problem{Status: http.StatusTooManyRequests, Code: "too_many", Title: "Too many ratings", Retry: true, RetryAfter: wait,
		Detail: detail + " Send them again later. A repeated rating counts once."}
}

// countRatings returns how long the caller has to wait, or 0 if its ratings are within the limits.
func (s *Service) countRatings(from Caller, count int, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !now.Before(s.windowEnd) {
		s.counts = map[Caller]int{}
		s.total = 0
		s.windowEnd = now.Add(window)
	}
	key := Caller{Org: strings.Clone(from.Org), Key: strings.Clone(from.Key)}
	if s.counts[key]+count > maxOfKey || s.total+count > maxInTotal {
		return s.windowEnd.Sub(now)
	}
	s.counts[key] += count
	s.total += count
	return 0
}
