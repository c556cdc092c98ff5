package quality

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
)

// Measure is a mark, with the side that has sent it if it is a rating.
type Measure struct {
	Mark       mark.Mark
	IsOperator bool
}

func (m Measure) findSender() Sender {
	return Sender{Name: m.Mark.RatingName(), IsOperator: m.IsOperator}
}

// listMeasures returns what a key's responses are judged by.
func (h *History) listMeasures() (measures []Measure) {
	for _, d := range mark.Checked {
		if d.Mark != mark.Declined {
			measures = append(measures, Measure{Mark: d.Mark})
		}
	}
	for _, isOperator := range [...]bool{true, false} {
		for from := range h.Senders {
			if from.IsOperator == isOperator {
				measures = append(measures, Measure{Mark: mark.OfRating(from.Name), IsOperator: isOperator})
			}
		}
	}
	slices.SortStableFunc(measures, func(a, b Measure) int { return mark.Compare(a.Mark, b.Mark) })
	return measures
}

// point is a slot of one source.
type point struct {
	regression.Slot
	source Source
	isLost bool // Some of its ratings may have been lost.
}

// series is a key's measure over time.
type series struct {
	regression.Doubling
	points []point
}

// readSeries returns a key's measure up to a time. It leaves out the periods whose totals were lost, and those before
// the key sent such ratings.
func (t *Table) readSeries(h *History, m Measure, until time.Time) series {
	position := m.Mark.Position()
	s := series{IsRated: position < 0, HasManyUsers: len(h.Users) >= manyUsers}
	s.points = make([]point, len(h.Cells))
	for i := range h.Cells {
		c := &h.Cells[i]
		p := &s.points[i]
		p.Start = time.Unix(c.Start, 0)
		p.source = h.Sources[c.Source]
		if s.IsRated {
			p.Trials = c.Responses
			continue
		}
		p.Rate = c.Marks[position]
		for user, events := range c.Users {
			if int(user.Mark) == position {
				p.addUser(user.User, events)
			}
		}
	}
	var since time.Time
	if s.IsRated {
		h.addRatings(s.points, m.findSender(), until)
		since = time.Unix(findStart(h.Senders[m.findSender()].Unix(), until), 0)
	}
	for i := range s.points {
		p := &s.points[i]
		overlaps := func(period Period) bool { return period.overlaps(p.Start, p.findEnd(until)) }
		p.isLost = s.IsRated && slices.ContainsFunc(h.Unmatched, overlaps)
		if p.Start.Before(since) || !p.Start.Before(until) || slices.ContainsFunc(t.Gaps, overlaps) {
			p.Trials = 0
		}
	}
	s.points = slices.DeleteFunc(s.points, func(p point) bool { return p.Trials == 0 })
	return s
}

func (p *point) findEnd(now time.Time) time.Time {
	return p.Start.Add(time.Duration(findWidth(now.Sub(p.Start))) * time.Second)
}

func (p *point) addUser(user uint8, events int64) {
	if p.Users == nil {
		p.Users = map[uint8]int64{}
	}
	p.Users[user] += events
}

// addRatings counts each rating in the latest cell of its source that began before its response ended. points has one
// for each cell.
func (h *History) addRatings(points []point, from Sender, until time.Time) {
	const slack = 2 // seconds by which a record and a total can differ
	bySource := make([][]int, len(h.Sources))
	for i := range h.Cells {
		bySource[h.Cells[i].Source] = append(bySource[h.Cells[i].Source], i)
	}
	for id, r := range h.Ratings {
		if id.Sender != from || r.At >= until.Unix() {
			continue
		}
		cells := bySource[r.Source]
		after, _ := slices.BinarySearchFunc(cells, r.At+1, func(i int, at int64) int { return cmp.Compare(h.Cells[i].Start, at) })
		if after == 0 && (len(cells) == 0 || h.Cells[cells[0]].Start > r.At+slack) {
			continue
		}
		p := &points[cells[max(after-1, 0)]]
		if !r.IsBad {
			p.Good++
			continue
		}
		p.Events++
		if r.User != 0 {
			p.addUser(uint8(r.User>>8), 1)
		}
	}
}

// filter returns the series of some points.
func (s series) filter(keeps func(*point) bool) series {
	kept := series{Doubling: s.Doubling}
	for i := range s.points {
		if keeps(&s.points[i]) {
			kept.points = append(kept.points, s.points[i])
		}
	}
	return kept
}

func (s series) ofModel(model string) series {
	return s.filter(func(p *point) bool { return p.source.Model == model && p.source.ServedBy == "" })
}

func (s series) since(at time.Time) series {
	return s.filter(func(p *point) bool { return !p.Start.Before(at) })
}

// listSlots returns the points as slots. Lost ratings only lower a rate, so they can stay on the later side.
func (s series) listSlots() []regression.Slot {
	return slicesx.Map(s.points, func(p point) regression.Slot { return p.Slot })
}

// listComplete returns the slots that have all their ratings.
func (s series) listComplete() []regression.Slot {
	return s.filter(func(p *point) bool { return !p.isLost }).listSlots()
}

// listDistinct returns the different values of a field of the points' sources.
func (s series) listDistinct(field func(Source) string) []string {
	values := map[string]bool{}
	for i := range s.points {
		values[field(s.points[i].source)] = true
	}
	return slices.Sorted(maps.Keys(values))
}
