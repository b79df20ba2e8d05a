export default (job) => job.run(['echo', 'a step']);
