// Package jobs follows the background jobs of a handler that stores its work, acknowledges the message, and lets a worker do
// the work later.
//
// The kit knows no job queue. It sees only the requests of the workers, and sorts them into three groups:
//
//   - A poll is a request that an idle worker sends, too, and that gets the same reply. The log leaves polls out.
//   - A request of the handler belongs to a delivery.
//   - Each other request belongs to a job. The log shows it, and a plan can break it.
//
// A stop is a request or an effect of a job, and so a place for a fault. The claim is the request with which a job begins. A
// sweeper is code that takes up the job of a crashed worker.
//
// A [Profile] has what idle workers and clean jobs have shown, for one test. A [Tracker] follows the jobs of one plan, with one
// [Worker] for each instance of the code. A [Process] is the part of a worker that outlives the plan.
//
// A test without the option DeferredWork has a profile and trackers, too. They have no workers, and do nothing.
package jobs
