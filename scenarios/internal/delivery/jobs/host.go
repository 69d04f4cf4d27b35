package jobs

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file lists all that jobs need from the test of their handler.

// Test is the test of the handler.
type Test interface {
	// Probe takes the steps of a plan, and then calls look instead of judging the plan.
	Probe(ctx context.Context, p *plan.Plan, m Mode, look func(context.Context, *Tracker) error) error
	// Story returns the steps that deliver one message, or all events of the test. The first step ends with firstWords.
	Story(firstWords string) string
	// IsOwnEffect reports whether each message has this effect.
	IsOwnEffect(name string) bool
	// MentionsWatchedTable reports whether a statement names a table that the watches read.
	MentionsWatchedTable(statement string) bool
	// WhyNotAged is empty if the kit may age the data.
	WhyNotAged() string
	// StartsProcesses reports whether the workers are real processes.
	StartsProcesses() bool
	// IsOneProcess reports whether only one instance of the code can run at a time.
	IsOneProcess() bool
}

// Execution is one run of one plan.
type Execution interface {
	// Deliveries returns those that have begun.
	Deliveries() []Delivery
	// Extend adds a step to the plan, and takes it.
	Extend(context.Context, plan.Step) error
	// Compare waits for the jobs, and reports whether the data shows each effect once.
	Compare(context.Context) (isRight bool, err error)
	// LetTimePass ages the data if it can, and waits otherwise.
	LetTimePass(context.Context, time.Duration) error
	// StartWorkers starts the first n workers, and each one that has crashed, as a supervisor does.
	StartWorkers(ctx context.Context, n int) error
	// AddWorker starts one more worker, unless its migrations could wait for the locks of a stalled one.
	AddWorker(context.Context) (started bool, err error)
	// NamesWatchedKey reports whether a request has a key of Redis that the watches read.
	NamesWatchedKey(*instance.Stop) bool
	// LogForAll logs an event of the whole plan.
	LogForAll(what deliverylog.Step, detail string)
	// LogCrash logs a crash for each delivery that runs in an instance.
	LogCrash(i *instance.Instance, place string)
}

// Delivery is one call of the handler. Its step may have a fault for a job.
type Delivery interface {
	HandlerCall() *instance.Call
	PlanStep() *plan.Step
	// Began is in the plan's time.
	Began() time.Duration
	HasFired() bool
	// Fire takes the step's fault. It returns false if the fault has fired before.
	Fire() bool
}

// Mode is the part of a plan's mode that matters to its jobs.
type Mode struct {
	Purpose Purpose
	// Patience is the real time that an overdue job gets. If it is zero, a job gets DeferredWork.
	Patience time.Duration
	// NewWorkers keeps the plan from taking the workers of an earlier one.
	NewWorkers bool
	// NewSessions keeps the plan from taking or leaving any worker or backend, because the server's settings have changed.
	NewSessions bool
	// HoldsStalled gives a stalled job real time before its lease is aged.
	HoldsStalled bool
	// WaitsLong gives a job that has met a fault as long as a slow sweeper takes. Unlike Patience, it leaves the steps of ageing as they are.
	WaitsLong bool
	// LeavesLongWait ends the plan with [rig.ErrMustWait] if a job needs a slow sweeper.
	LeavesLongWait bool
	// IsBesideOthers says that plans in other lanes take processor time, so this one measures no time.
	IsBesideOthers bool
}

// Purpose says what the kit wants to learn about jobs from a plan.
type Purpose int

const (
	// Judging learns nothing.
	Judging Purpose = iota
	// LearningPolls has no delivery, so each request is a poll.
	LearningPolls
	// LearningStops has clean deliveries.
	LearningStops
	// MeasuringLease crashes a job, and ages the data until another worker has done it.
	MeasuringLease
)
