// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// The check of the last backup's age.
enum BackupCheck {
    static func finding(_ survey: ClusterSurvey, maxAge: TimeSpan) -> Finding {
        let check = Finding.Check.backups
        // A node that was away during a backup knows only an older one.
        let known = survey.samples.compactMap { sample in
            sample.metrics["last_backup_timestamp_seconds"].map { (time: Int64($0), now: sample.status.time) }
        }
        // It is no warning, since a mere cache needs none, and an upgrade must not change the doctor's exit status.
        guard let last = known.max(by: { $0.time < $1.time }), last.time > 0 else {
            let remedy = "If the data matters, run 'syncline backup FOLDER --keep 7' daily while a majority is up."
            return check.found(.skipped, [], "No node that answers knows of a finished backup.", remedy: remedy)
        }
        let milliseconds = min(last.time, last.now / 1_000) * 1_000
        let age = Duration.milliseconds(last.now - milliseconds)
        let message = "The last backup is \(secondsText(age / .seconds(1))) old, from \(dateText(milliseconds))."
        guard let limit = maxAge.duration, age > limit else { return check.ok(message) }
        return check.found(.warning, [], message, remedy: "Read the log of the job that runs 'syncline backup'.")
    }
}
