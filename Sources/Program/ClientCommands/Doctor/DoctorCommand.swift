// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport

struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Check a cluster for problems, and say what to do about each.",
        discussion: """
            The command makes real requests to every shard, and checks nodes, ports, links, quorums, members, zones, \
            services, clocks, disks, certificates, backups and versions. It changes no data and needs no quorum, and \
            its token needs the grant 'read node:*'. The exit status is 0 if no check fails, 1 if one does, 77 if the \
            token is refused, and 123 if no node answers.
            """
    )

    @Flag(help: "Whether to exit with status 1 after a warning too.")
    var strict = false

    @Option(help: .time("The age of the last backup above which the command warns."))
    var maxBackupAge = TimeSpan(.seconds(26 * 3_600))

    @OptionGroup var options: SurveyOptions

    func run() async throws {
        let (addresses, timeout) = (try options.addresses(), options.timeout)
        let earlier = await ClusterSurvey(addresses, timeout: timeout)
        var survey = earlier
        var findings: [Finding] = []
        if earlier.outage == nil {
            // The requests come between the two looks, so that even the disks of an idle cluster show their speed.
            findings = await RequestChecks.findings(earlier, timeout: timeout)
            // A second look tells a replica that is stuck from one that is merely a moment behind.
            try await Task.sleep(for: .seconds(1))
            survey = await ClusterSurvey(addresses + earlier.samples.map(\.address), timeout: timeout)
        }
        let shards = ShardQuorum.all(survey, earlier: earlier)
        let network = NetworkChecks(survey: survey, timeout: timeout)
        findings += await network.nodes()
        if survey.outage == nil {
            findings += await network.ports() + network.links() + network.services()
            findings += ShardQuorum.findings(shards, survey) + MachineChecks(survey: survey, earlier: earlier).all
            findings.append(BackupCheck.finding(survey, maxAge: maxBackupAge))
            if let newest = survey.newest {
                findings += MemberChecks.findings(newest.status) + ZoneChecks.findings(newest.status, shards: shards)
                findings += KeyChecks.findings(newest, survey, earlier: earlier)
            }
        }
        let report = DoctorReport(findings, shards: shards)
        Console.out(options.isJSON ? JSONText.encode(report) : report.text())
        if let outage = survey.outage { throw outage.isDenial ? ExitStatus.notAllowed : .unreachable }
        if report.status == .failure || (strict && report.status == .warning) { throw ExitStatus.failure }
    }
}
