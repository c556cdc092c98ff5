package state

import "andon/internal/domain/monitoring/report"

var reportEvents = []declared{
	Event[report.Received]{Type: report.TypeReceived, Fold: into(func(s *State) *report.Book { return &s.Reports }, (*report.Book).Fold), Text: report.Received.Text,
		About: func(b report.Received) Subject { return Subject{Case: b.Case} }},
}
