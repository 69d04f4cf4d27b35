package page

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// rail is the bracket along the rows of one transaction.
type rail struct {
	worker, transaction int
	from, to            int // rows
	fate                deliverylog.Writes
}

// rails has the brackets of a sequence. Transactions of one worker that overlap lie on different tracks.
type rails struct {
	steps  []checker.ToldEvent
	tracks map[int][][]*rail // by worker; each track is in the order of the rows
}

func railsOf(steps []checker.ToldEvent, fates map[int]deliverylog.Writes) rails {
	var inOrder []*rail
	byTransaction := map[int]*rail{}
	for i := range steps {
		e := &steps[i]
		if e.Transaction == 0 {
			continue
		}
		r := byTransaction[e.Transaction]
		if r == nil {
			r = &rail{worker: e.Worker, transaction: e.Transaction, from: i, fate: fates[e.Transaction]}
			byTransaction[e.Transaction] = r
			inOrder = append(inOrder, r)
		}
		r.to = i
	}
	tracks := map[int][][]*rail{}
	for _, r := range inOrder {
		if r.fate == "" {
			r.extend(steps)
		}
		own := tracks[r.worker]
		free := slices.IndexFunc(own, func(track []*rail) bool { return track[len(track)-1].to < r.from })
		if free < 0 {
			free = len(own)
			own = append(own, nil)
		}
		own[free] = append(own[free], r)
		tracks[r.worker] = own
	}
	return rails{steps, tracks}
}

// extend follows a transaction that no statement ends, as far as its delivery goes. A crash rolls it back, unless its COMMIT was sent.
func (r *rail) extend(steps []checker.ToldEvent) {
	last := &steps[r.to]
	for i := r.to + 1; i < len(steps); i++ {
		e := &steps[i]
		switch {
		case e.Folds > 0:
			return
		case e.What == deliverylog.ServerCrashed, e.What == deliverylog.WorkerCrashed && e.Worker == r.worker:
			r.to = i
			if !strings.HasPrefix(strings.ToUpper(last.Text), "COMMIT") {
				r.fate = deliverylog.RolledBack
			}
			return
		case e.Worker != r.worker || e.Message != last.Message:
			continue
		case e.Delivery != last.Delivery, e.What == deliverylog.Acknowledged, e.What == deliverylog.HandlerError:
			return // the delivery is over
		case e.Connection > 0 && e.Connection == last.Connection:
			return // the connection has gone on without the transaction
		}
		r.to = i
		if e.What == deliverylog.LostRequest || e.What == deliverylog.LostReply || e.What == deliverylog.NetworkBroken {
			return
		}
	}
}

// at returns the CSS classes of a worker's pieces of rail in a row, one for each track.
func (rs rails) at(row, worker int) []string {
	pieces := make([]string, max(1, len(rs.tracks[worker])))
	for k, track := range rs.tracks[worker] {
		i, _ := slices.BinarySearchFunc(track, row, func(r *rail, row int) int { return r.to - row })
		if i == len(track) || track[i].from > row {
			continue
		}
		r := track[i]
		pieces[k] = strings.TrimSpace("rail " + string(r.fate))
		if row == r.from {
			pieces[k] += " first"
		}
		if row == r.to {
			pieces[k] += " last"
		}
		if row == r.to || rs.steps[row].Transaction == r.transaction {
			pieces[k] += " own"
		}
	}
	return pieces
}
