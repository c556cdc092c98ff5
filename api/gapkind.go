package api

// GapKind says why an answer lacks some of a gateway's records. Later releases may add kinds.
type GapKind string

// The kinds of gaps.
const (
	GapSilent       GapKind = "silent"       // The gateway was asked, and did not respond in time.
	GapDisconnected GapKind = "disconnected" // The gateway is listed, but was not connected.
	GapTooOld       GapKind = "too_old"      // The gateway's release does not know the question.
	GapDeparted     GapKind = "departed"     // The gateway has left, and took its records with it.
	GapLostDisk     GapKind = "lost_disk"    // The gateway was started with an empty or different disk.
	GapNotKept      GapKind = "not_kept"     // The gateway no longer keeps the start of the period.
	GapStoreDown    GapKind = "store_down"   // ClickHouse did not answer, so only the gateways have.
	GapOther        GapKind = "other"        // Only the gap's text says why.
)

// IsTemporary reports whether asking again later may close the gap.
func (k GapKind) IsTemporary() bool {
	return k == GapSilent || k == GapDisconnected || k == GapStoreDown
}

// IsLoss reports whether records have gone with a gateway or its disk.
func (k GapKind) IsLoss() bool { return k == GapDeparted || k == GapLostDisk }
