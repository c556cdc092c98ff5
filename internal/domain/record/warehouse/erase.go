package warehouse

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"andon/internal/domain/record"
	"andon/internal/lib/clickhouse"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// An erasure covers the requests that had begun by then, and leaves the user's later ones alone.

// earliestSQL is the time that erasures compare. A row that was stored before an erasure is covered by it, even if its
// gateway's clock was ahead.
const earliestSQL = "least(" + beganSQL + ", received)"

// FindUnfinished returns the erasures for which the table still has rows. It reads all of the table without FINAL,
// because a replaced copy of a row is still on the disk.
func (w *Warehouse) FindUnfinished(ctx context.Context, erasures order.ErasedUsers) (order.ErasedUsers, error) {
	unfinished := order.ErasedUsers{}
	err := w.addUnfinished(ctx, erasures, 0, math.MaxInt64, unfinished)
	return unfinished, err
}

// addUnfinished is FindUnfinished for a period in Unix ns. It divides a period that exceeds a limit of ClickHouse.
func (w *Warehouse) addUnfinished(ctx context.Context, erasures order.ErasedUsers, since, until int64, unfinished order.ErasedUsers) error {
	var users clickhouse.Encoder
	for whom := range erasures {
		users.AddUint64(whom.User)
	}
	sel := newSelection()
	w.requireComplete(sel, nil, since, until)
	sel.require(sel.matchPeriod(since, until))
	sel.require("pseudonym IN " + sel.bindTable("value UInt64", &users))
	sql := "SELECT org, pseudonym, min(" + earliestSQL + ") FROM requests ARRAY JOIN users AS pseudonym WHERE " + sel.joinConditions() + " GROUP BY org, pseudonym"
	err := w.selectRows(ctx, sel.buildStatement(sql), func(row *clickhouse.Row) error {
		org := row.Text()
		user := row.Uint64()
		earliest := time.Unix(0, row.Int64())
		for _, whom := range [...]order.OrgUser{{User: user}, {Org: org, User: user}} {
			if at := erasures[whom]; !earliest.After(at) {
				unfinished[whom] = at
			}
		}
		return nil
	})
	if clickhouse.KindOf(err) != clickhouse.KindLimit {
		return err
	}
	days, measureErr := w.measureDays(ctx, since, until)
	middle := findEnd(days, countRows(days)/2)
	if measureErr != nil || !mayPassWithFewer(err, countRows(days)) || middle <= since || middle >= until {
		return err
	}
	if err := w.addUnfinished(ctx, erasures, since, middle, unfinished); err != nil {
		return err
	}
	return w.addUnfinished(ctx, erasures, middle, until, unfinished)
}

// eraseSQL does to stored rows what record.Row.EraseUsers does.
const eraseSQL = "ALTER TABLE requests UPDATE users = [], names = 0, flags = bitAnd(flags, {flags:UInt8}), " +
	"address = '', trace = '', prompt = 0, response_id = '', session = '' " +
	"WHERE ({org:String} = '' OR org = {org:String}) AND arrayExists(pseudonym -> " + earliestSQL + " <= transform(pseudonym, {users:Array(UInt64)}, {times:Array(Int64)}, toInt64(-1)), users)"

// maxErasedAtOnce keeps the parameters of eraseSQL within ClickHouse's limit.
const maxErasedAtOnce = 2000

// mutationSettings makes ClickHouse answer only when all replicas have rewritten their rows.
var mutationSettings = map[string]string{"mutations_sync": "2"}

// Erase removes everything that leads to the users from their stored requests, which still count. It returns when
// ClickHouse has finished.
func (w *Warehouse) Erase(ctx context.Context, erasures order.ErasedUsers) error {
	timesByOrg := map[string]map[uint64]int64{}
	for whom, at := range erasures {
		if timesByOrg[whom.Org] == nil {
			timesByOrg[whom.Org] = map[uint64]int64{}
		}
		timesByOrg[whom.Org][whom.User] = record.ConvertTime(at)
	}
	for _, org := range slices.Sorted(maps.Keys(timesByOrg)) {
		if err := w.eraseInOrg(ctx, org, timesByOrg[org]); err != nil {
			return err
		}
	}
	return nil
}

// eraseInOrg is Erase for one organization, or for all if org is empty. The times are in Unix ns.
func (w *Warehouse) eraseInOrg(ctx context.Context, org string, erasedAt map[uint64]int64) error {
	for users := range slices.Chunk(slices.Sorted(maps.Keys(erasedAt)), maxErasedAtOnce) {
		times := slicesx.Map(users, func(user uint64) int64 { return erasedAt[user] })
		params := clickhouse.Params{"org": org, "users": users, "times": times, "flags": record.FlagsKeptByErasure}
		err := w.client.Exec(ctx, clickhouse.Query{SQL: eraseSQL, Params: params, Settings: mutationSettings})
		if err != nil {
			return err
		}
	}
	return nil
}
