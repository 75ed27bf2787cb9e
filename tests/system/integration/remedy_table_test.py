"""Each kind of problem has a test that follows its remedy, or a reason why it has none.

Such a test causes the problem, does what the message or MONITORING says, and sees the problem end.
It runs in `tools/test --full`, which is part of CI, or else in `tools/test --long faults`.
"""

import ast
import pathlib
import subprocess
import unittest

from harness import problem_kinds, support

# By the file in tests/system, and then by the kind.
FOLLOWED = {
    "faults/bad_batch_test": {
        "follower_fails": "test_the_group_continues_and_is_a_problem_until_the_batch_is_set_aside"},
    "faults/column_room_test": {
        "columns_lack_room": "test_columns_at_their_limit_leave_the_cluster_well"},
    "faults/early_removal_test": {
        "removed_early": "test_ring_repair_copies_events_back_when_the_node_has_room_again"},
    "faults/full_disk_test": {"disk_full": "test_deleting_what_the_problem_names_frees_it"},
    "faults/hang_table_test": {"disk_slow": "test_reads_crawl"},
    "faults/hung_disk_test": {
        "degraded": "test_a_withdrawn_node_serves_the_only_copies",
        "disk_hangs": "test_other_replicas_do_the_work_until_the_disk_returns"},
    "faults/installation_test": {
        "gossip_blocked": "test_a_cluster_forms_and_heals_without_udp_and_names_the_port"},
    "faults/lost_disk_test": {
        "loss": "test_readers_are_told_followers_go_on_and_a_refill_reaches_each_once"},
    "faults/outcomes_test": {
        "collector": "test_a_collector_that_cannot_store_is_not_ready",
        "connections_refused":
            "test_refused_connections_and_unknown_causes_are_reported_until_they_end",
        "writes_fail": "test_failing_blobs_name_their_bucket"},
    "faults/rack_test": {"reads_partial": "test_the_repair_of_a_rack_keeps_queries_complete"},
    "faults/remedies_test": {
        "address_unusable": "test_a_wildcard_address_is_replaced",
        "away": "test_stopped_nodes_are_started",
        "collector_refused": "test_the_missing_bucket_of_a_collector_is_created",
        "copy_behind": "test_a_replication_that_is_behind_gets_more_bandwidth",
        "copy_conflicts": "test_a_conflict_ends_by_the_steps_of_the_manual",
        "disk_low": "test_a_nearly_full_disk_is_enlarged",
        "duplicate": "test_the_named_one_of_two_processes_is_stopped",
        "export_near_ttl": "test_an_export_near_the_ttl_is_started",
        "few_homes": "test_the_named_commands_give_a_small_ring_its_replicas",
        "file_unreadable": "test_an_unreadable_file_gets_its_rights_back",
        "follower_lags": "test_a_group_that_lags_gets_a_consumer",
        "follower_missed": "test_a_follower_that_missed_events_is_advice_for_a_day_after_its_start",
        "follower_waits": "test_a_consumer_that_hangs_continues",
        "frozen": "test_the_survivors_of_two_histories_are_recovered_by_force",
        "ids_unchecked": "test_the_quota_of_the_claims_is_lifted",
        "moves": "test_the_named_commands_give_a_small_ring_its_replicas",
        "no_majority": "test_stopped_nodes_are_started",
        "overloaded": "test_the_disk_that_an_overloaded_node_waits_for_is_mended",
        "reads_fail": "test_stopped_nodes_are_started",
        "replicas_down": "test_stopped_nodes_are_started",
        "suspect": "test_a_node_that_does_not_respond_continues",
        "unreported": "test_a_node_that_does_not_respond_continues",
        "watermark_stands": "test_a_writer_that_seals_nothing_new_sends_its_last_seal"},
    "faults/snapshot_test": {"refused": "test_it_keeps_its_events_and_copies_the_later_ones"},
    "faults/stuck_collector_test": {
        "agent_stuck": "test_an_agent_with_a_full_disk_behind_a_collector",
        "backlog": "test_a_path_that_loses_large_packets"},
    "faults/tls_test": {"gossip_key": "test_gossip_without_a_key_is_reported"},
    "integration/agent_test": {
        "user_agent_rules": "test_rules_that_are_not_there_are_reported_and_tried_again"},
    "integration/backup_test": {
        "copy_failing": "test_the_cluster_reports_a_service_that_has_stopped"},
    "integration/certificates_test": {
        "certificate_expired": "test_a_certificate_that_expires_in_a_running_node_is_critical",
        "certificate_expires": "test_an_expiry_is_announced_until_the_certificate_is_renewed",
        "certificate_not_reloaded":
            "test_all_protocols_keep_the_old_pair_until_the_new_one_is_whole",
        "certificate_unfit":
            "test_a_single_node_starts_with_a_certificate_that_serves_its_clients"},
    "integration/dead_letters_test": {
        "dead_letters": "test_an_operator_sees_sends_again_and_drops_them"},
    "integration/formation_test": {
        "forming": "test_a_cluster_refuses_writes_until_it_has_its_copies"},
    "integration/problems_test": {
        "bucket_closed": "test_a_closed_bucket_is_named_with_the_command_that_ends_it",
        "clock": "test_a_clock_that_is_wrong_by_seconds_is_named",
        "damaged": "test_damage_without_a_good_copy_is_named_until_the_chunk_is_put_again",
        "data_lost": "test_a_lost_segment_is_named_until_the_loss_is_accepted",
        "disk_failed": "test_a_node_without_its_directory_of_segments_takes_no_more_writes",
        "over_quota": "test_a_quota_is_named_until_it_is_lifted"},
    "integration/repairs_test": {
        "alone": "test_an_empty_disk_returns_with_the_command_that_its_refusal_names"},
    "integration/replicate_test": {
        "copy_deletions":
            "test_a_deletion_that_the_sources_ttl_hides_is_a_problem_until_it_is_repeated",
        "copy_silent": "test_conflicts_and_a_stopped_service_are_problems"},
    "integration/same_verdict_test": {
        "handshakes_fail": "test_a_client_that_refuses_the_certificate_is_named",
        "restarting": "test_a_node_that_keeps_restarting_is_named"},
    "integration/silence_test": {
        "collector_silent": "test_a_dead_collector_is_named_until_it_is_forgotten",
        "source_unreadable": "test_a_source_that_cannot_be_read_is_named_with_the_reason"},
    "integration/put_second_test": {
        "writer_shared": "test_two_processes_under_one_name_are_reported_and_both_are_stored"},
    "integration/writers_test": {
        "writer_behind": "test_the_first_command_names_the_one_of_fifty_loggers_that_is_behind"},
    "integration/wrong_clocks_test": {
        "collector_clock": "test_a_collector_stamps_judges_and_seals_by_the_clusters_time"},
}

NOT_FOLLOWED = {
    "catching_up": "It names no action, and ends by itself.",
    "stopping": "It names no action, and ends with the process.",
    "columns_behind": "The remedy is more cores or nodes, and all nodes of a test share its cores.",
}


def tests_in(file):
    """The class of each test in a file. A test that needs CARILLON_LONG is in a block, and is left
    out."""
    source = pathlib.Path(support.REPOSITORY, "tests/system", f"{file}.py").read_text("utf-8")
    return {test.name: suite.name for suite in ast.parse(source).body
            if isinstance(suite, ast.ClassDef) and suite.name.endswith("Test")
            for test in suite.body if isinstance(test, ast.FunctionDef)}


def run_by(*tier):
    """The files, classes, and tests of real processes that `tools/test` runs with these words."""
    command = [f"{support.REPOSITORY}/tools/test", "--list", *tier]
    steps = subprocess.check_output(command, text=True)
    return {f"{program.split('/')[2]}/{name.removesuffix('.py')}"
            for program, *names in map(str.split, steps.splitlines())
            if program.startswith("tests/system/") for name in names}


class RemedyTableTest(unittest.TestCase):
    def test_every_kind_is_listed_once(self):
        followed = [kind for tests in FOLLOWED.values() for kind in tests]
        self.assertCountEqual([*followed, *NOT_FOLLOWED],
                              [kind.name for kind in problem_kinds.read()])

    def test_every_named_test_runs(self):
        run = run_by("--full") | run_by("--long", "faults")
        for file, tests in FOLLOWED.items():
            suites = tests_in(file)
            for test in tests.values():
                self.assertIn(test, suites, file)
                names = {file, f"{file}.{suites[test]}", f"{file}.{suites[test]}.{test}"}
                self.assertTrue(names & run, f"tools/test does not run {test} of {file}")


if __name__ == "__main__":
    support.main()
