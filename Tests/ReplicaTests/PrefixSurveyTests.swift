// SPDX-License-Identifier: Apache-2.0
import SynclineReplica
import Testing

@Suite("The encrypted prefixes of a backup")
struct PrefixSurveyTests {
    @Test("the backup's own count, and those of the settings that have values")
    func known() {
        var survey = PrefixSurvey(named: ["card:"], configured: ["unused:", "user:"])
        for name in ["card:1", "user:1", "user:2"] { survey.note(encrypted: Array(name.utf8)) }
        #expect(survey.prefixes == ["card:", "user:"] && survey.lacking == ["card:"])
    }

    @Test("other keys are covered by few prefixes, which are as long as they can be")
    func guessed() {
        var survey = PrefixSurvey(named: [], configured: [])
        for number in 1..<1_000 { survey.note(encrypted: Array("card:\(number)".utf8)) }
        survey.note(encrypted: Array("key:".utf8) + [0xff])
        #expect(survey.lacking == (1...9).map { "card:\($0)" } + ["key:"])
    }
}
