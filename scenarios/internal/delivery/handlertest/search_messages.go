package handlertest

import (
	"context"
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds the start states from which the search races independent messages.

// races lists each pair of deliveries from each start state.
func (s messageWorkload) races(ctx context.Context) ([]race, error) {
	starts, err := s.startStates(ctx)
	if err != nil {
		return nil, err
	}
	races := s.racesWith(1, starts)
	if s.broker.overlaps(otherKeys) {
		races = append(races, s.racesWith(2, starts)...)
	}
	if s.Config.ResendsEvents && s.broker.overlaps(sameKey) {
		resent := planOf("w1 deliver k1 run=stepwise; w2 deliver k1 nonce=1 run=stepwise")
		races = append(races, race{plan: resent, alike: true, isResentEvent: true})
	}
	if s.clean.takesBatches {
		inBatch := planOf("w1 deliver k1 batch=1 run=stepwise; w1 deliver k2 batch=1; w2 deliver k2 run=stepwise")
		races = append(races, race{plan: inBatch})
	}
	return races, nil
}

// racesWith lists the races between message 1 and the message key, which may be the same one.
func (s messageWorkload) racesWith(key int, starts []string) []race {
	isDuplicate := key == 1
	fromNew := fmt.Sprintf("w1 deliver k1 run=stepwise; w2 deliver k%d run=stepwise", key)
	marksRedelivery := isDuplicate && s.broker.marksRedelivery() // then the two deliveries differ
	races := []race{{plan: planOf(fromNew), alike: !marksRedelivery}}
	for _, start := range starts {
		p := planOf(fmt.Sprintf("%s; w2 deliver k1 run=stepwise; w3 deliver k%d run=stepwise", start, key))
		startsWithFault := p.Steps[0].Fault != plan.NoFault
		faultIsAtRequest := p.Steps[0].Point == ""
		races = append(races, race{plan: p, alike: isDuplicate, isLater: startsWithFault && (!isDuplicate || faultIsAtRequest)})
	}
	if s.sharesHandler() {
		races = append(races, race{plan: planOf(fromNew + " process=shared")})
	}
	return races
}

// startStates returns the steps to each distinct state that one delivery can leave, apart from that of a new message.
func (s messageWorkload) startStates(ctx context.Context) (starts []string, err error) {
	ways := []string{"w1 deliver k1", effectFails, "w1 deliver k1 fault=crash point=before-effect"}
	for k, r := range s.clean.requests {
		ways = append(ways, fmt.Sprintf("w1 deliver k1 fault=crash request=%d%s", k+1, s.wordsOf(r)))
	}
	known := map[string]bool{"": true}
	m := s.quickly().withIf(playscenes.SparedProcess, s.sparesProcesses()) // as in the schedules
	m.sparesJobWorker = true
	if s.jobs.WaitAtQueue() { // such workers send other requests unless they are warmed up, as those of a schedule are
		m.purpose = searching
	}
	for _, steps := range ways {
		err := s.execute(ctx, planOf(steps), m, func(_ context.Context, x *execution) error {
			d := x.begunDeliveries()[0]
			state := d.leftBehind()
			hasCrashed := d.consumer.IsDead() || d.consumer.IsCutOff()
			leftWritesAtCrash := hasCrashed && state != ""
			// A crash may have left a claim, so the racers start after its lease. A handler without claims gets
			// that pause only if ageing makes it instant.
			if leftWritesAtCrash && (!s.Claimless || s.ages()) {
				state += "aged"
				steps = fmt.Sprintf("%s; clock by=%v", steps, s.times.lease*3/2)
			}
			if !known[state] {
				known[state] = true
				starts = append(starts, steps)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return starts, nil
}

// leftBehind lists the writes of a delivery that its servers have kept.
func (d *delivery) leftBehind() string {
	var kept []string
	open := map[uint32][]string{} // by session
	for _, stop := range d.Trace() {
		r, reply := stop.Request, stop.Reply
		worked := reply.Executed && !reply.Failed && !reply.Lost
		isWrite := worked && r.Role == proxy.Statement && !statement.IsSessionLock(r.Text)
		if isWrite && !stop.IsIncidental {
			open[r.Session] = append(open[r.Session], d.execution.withoutIDs(r.Text))
		}
		if !reply.InTransaction {
			if worked && r.Role != proxy.Rollback {
				kept = append(kept, open[r.Session]...)
			}
			delete(open, r.Session)
		}
	}
	if d.did(deliverylog.Acknowledged) {
		kept = append(kept, "done")
	}
	return strings.Join(kept, "\n")
}
