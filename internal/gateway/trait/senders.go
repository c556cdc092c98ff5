package trait

import (
	"slices"
	"sort"

	responsemark "andon/internal/domain/monitoring/mark"
	"andon/internal/lib/mark"
	"andon/order"
)

const (
	minuteMillis = 60_000
	hourMillis   = 60 * minuteMillis

	maxSenders          = 1 << 14   // A senderLog of this length drops half of its entries.
	maxSendersPerPrompt = 64        // A full log prefers only this many entries of one shared prompt.
	maxReportNameBytes  = 100 << 10 // With this limit, a report fits into a message of 1 MiB even if all names are escaped.
)

// senderLog says who has sent which prompt in the last hour. The control plane counts campaigns from it. Delivered
// entries stay, because a control plane that restarts needs them again. Store.drainMu guards it.
type senderLog struct {
	entries   []sender // They are sorted by number.
	last      uint64   // last is the number of the newest entry.
	delivered uint64   // The control plane has the entries up to this number.
	counter   string   // counter is from the last receipt. It is "" if the control plane counts no campaigns.
}

// sender is an entry of a senderLog. Times are in Unix milliseconds.
type sender struct {
	number                   uint64
	caller, user, prompt     uint64
	org, key, model, request string
	at, first                int64
	response                 *order.CheckedResponse
}

// hashPrompt returns a hash of a whole fingerprint, which is keyed because the marks are. It returns 0 for a short
// prompt, which unrelated callers often share.
func hashPrompt(marks []mark.Mark) (sum uint64) {
	if mark.IsShort(marks) {
		return 0
	}
	for i := range marks {
		sum = extendHash(sum, marks[i][:])
	}
	return sum
}

// addSender logs a request, unless it tells the control plane nothing new. The caller's shard must be locked.
func (log *senderLog) addSender(c *caller, prompt uint64, request string, at int64, response *order.CheckedResponse) {
	sinceLogged := at - c.loggedAt
	isKnown := prompt == 0 && sinceLogged < hourMillis || prompt == c.loggedPrompt && sinceLogged < minuteMillis
	if isKnown && response == nil || order.ReservedOrg(c.org) {
		return
	}
	c.loggedAt = at
	c.loggedPrompt = prompt
	if len(log.entries) >= maxSenders {
		log.dropHalf()
	}
	log.last++
	entry := sender{number: log.last, caller: c.id, user: c.user, prompt: prompt, at: at, first: c.first, response: response}
	if prompt != 0 || response != nil {
		entry.org = c.org
		entry.key = c.key
		entry.model = truncateName(c.model)
		entry.request = request
	}
	log.entries = append(log.entries, entry)
}

// dropHalf makes room. It prefers to keep undelivered entries, then prompts that several callers share, and then
// newer entries.
func (log *senderLog) dropHalf() {
	lastCaller := make(map[uint64]uint64, len(log.entries))
	places := map[uint64]int{} // It says how many more entries of each shared prompt are preferred.
	for _, e := range log.entries {
		if other := lastCaller[e.prompt]; e.prompt != 0 && other != 0 && other != e.caller {
			places[e.prompt] = maxSendersPerPrompt
		}
		lastCaller[e.prompt] = e.caller
	}
	var ranked [4][]int
	for i, e := range slices.Backward(log.entries) {
		rank := 1
		if places[e.prompt] > 0 {
			places[e.prompt]--
			rank = 0
		}
		if e.number <= log.delivered {
			rank += 2
		}
		ranked[rank] = append(ranked[rank], i)
	}
	for _, i := range slices.Concat(ranked[:]...)[maxSenders/2:] {
		log.entries[i].number = 0
	}
	log.entries = slices.DeleteFunc(log.entries, func(e sender) bool { return e.number == 0 })
}

// logSender logs a request whose caller is stored. s.drainMu must be held.
func (s *Store) logSender(call *queuedCall, id uint64) {
	if s.cfg.KeepPrompts == 0 {
		return
	}
	var prompt uint64
	verdict := responsemark.Unchecked
	if call.Prompt != nil && call.Prompt.key != "" {
		prompt = hashPrompt(call.Prompt.marks)
		verdict = call.Marks.Verdicts().Of(responsemark.Declined)
	}
	s.withCaller(id, func(c *caller) {
		s.senders.addSender(c, prompt, call.ID, call.End.UnixMilli(), c.describeResponse(call, verdict))
	})
}

// restoreSenders logs the stored prompts of the last hour, in case the control plane has restarted too.
func (s *Store) restoreSenders() {
	oldest := s.cfg.Now().UnixMilli() - hourMillis
	var marks []mark.Mark
	for _, seg := range s.prompts.segments {
		for p := range decodePrompts(seg.data) {
			if p.at < oldest {
				continue
			}
			marks = marks[:0]
			for i := range p.countMarks() {
				marks = append(marks, *p.markAt(i))
			}
			s.withCaller(p.caller, func(c *caller) { s.senders.addSender(c, hashPrompt(marks), "", p.at, nil) })
		}
	}
}

// eraseSenders deletes the entries of some users.
func (s *Store) eraseSenders(users order.ErasedUsers) {
	s.drainMu.Lock()
	defer s.drainMu.Unlock()
	s.senders.entries = slices.DeleteFunc(s.senders.entries, func(e sender) bool { return users.Has(e.org, e.user) })
}

// hasUndeliveredSenders reports whether the control plane counts campaigns and lacks some entries.
func (s *Store) hasUndeliveredSenders() bool {
	s.drainMu.Lock()
	defer s.drainMu.Unlock()
	return s.senders.counter != "" && s.senders.delivered < s.senders.last
}

// draftSenderReport returns the oldest undelivered entries, and the number up to which the report covers the log.
func (s *Store) draftSenderReport() (report *order.SenderReport, upTo uint64) {
	s.drainMu.Lock()
	defer s.drainMu.Unlock()
	log := &s.senders
	now := s.cfg.Now().UnixMilli()
	_, oldest := s.computeCutoffs()
	oldest = max(oldest, now-hourMillis)
	log.entries = slices.DeleteFunc(log.entries, func(e sender) bool { return e.at < oldest })
	report = &order.SenderReport{HistoryAge: now - s.terms.Load().Began.UnixMilli()}
	if log.counter == "" {
		return report, 0
	}
	start := sort.Search(len(log.entries), func(i int) bool { return log.entries[i].number > log.delivered })
	nameBytes := 0
	for _, e := range log.entries[start:] {
		if len(report.Senders) == order.MaxSenders || nameBytes > maxReportNameBytes {
			return report, e.number - 1
		}
		nameBytes += len(e.org) + len(e.key) + len(e.model)
		if e.response != nil {
			nameBytes += len(e.response.Marks) / 4 // Escaping can make a name six times as long, but these only a third longer.
		}
		report.Senders = append(report.Senders, order.Sender{
			Caller:   e.caller,
			User:     formatPseudonym(e.user),
			Prompt:   e.prompt,
			Org:      e.org,
			Key:      e.key,
			Model:    e.model,
			Request:  e.request,
			Age:      now - e.at,
			FirstAge: now - e.first,
			Response: e.response,
		})
	}
	return report, log.last
}

// acceptReceipt notes the answer to a report that covered the log up to a number.
func (s *Store) acceptReceipt(receipt order.SenderReceipt, upTo uint64) {
	s.drainMu.Lock()
	defer s.drainMu.Unlock()
	if receipt.Counter != s.senders.counter {
		s.senders.counter = receipt.Counter
		s.senders.delivered = 0
	} else if receipt.IsCounted {
		s.senders.delivered = upTo
	}
}
